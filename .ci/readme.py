"""Prints a part of README.md, so that CI runs the commands and the example exactly as they are written there.

python .ci/readme.py check|test|example
"""

import re
import sys
from pathlib import Path

text = (Path(__file__).parent.parent / "README.md").read_text(encoding="utf-8")
check, test, *_ = "".join(re.findall(r"^```console\n(.*?)^```", text, re.S | re.M)).splitlines()
example, *_ = re.findall(r"^```python\n(.*?)^```", text, re.S | re.M)
print({"check": check, "test": test, "example": example}[sys.argv[1]])
