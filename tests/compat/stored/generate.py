"""Writes the stored searches of a release. Run it with that release's Python:

    python -P tests/compat/stored/generate.py COMMIT

Each folder holds a search that was stopped early. The files are the release's own, except that the working directory
in them is replaced by ".", and that older checkpoints and locks are left out.
"""

import hashlib
import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
SEARCHES = {
    "0c5600c": {
        "2pc": "2pc --crashes 1 --max-states 20 --threads 1",
        "no-bounds": "gray-lamport",
    },
    "ed677c3": {
        "2pc": "2pc --crashes 1 --max-states 40",
        "symmetric": "gray-lamport --managers 6 --max-states 100",
        "shared": "job-table --jobs 4 --max-states 50",
        "restarts": "2pc --participants 1 --crashes 1 --restarts 1 --max-states 10",
        "redlock": "redlock --max-states 10",
        "counters": "counters.py --max-states 10",
        "crowd": "crowd.py --max-states 5",
        "quota": "quota.py --max-states 10",
        "greeting": "greeting.py --max-states 3",
        "counters-climb": "counters.py --within 60s --on 1",
        "quota-climb": "quota.py --within 60s --on 1",
        "2pc-climb": "2pc --property agreement --within 3s --on 1",
    },
    "29bda4e": {
        "2pc": "2pc --crashes 1 --max-states 40",
        "faults": "3pc --participants 1 --crashes 1 --restarts 1 --partitions 1 --heals 1 --max-states 60",
        "symmetric": "2pc --participants 3 --partitions 1 --losses 1 --max-states 60",
        "shared": "job-table --jobs 4 --max-states 50",
        "counters": "counters.py --max-states 10",
        "counters-climb": "counters.py --within 60s --on 1",
        "2pc-climb": "2pc --property agreement --max-work 1 --on 1",
    },
}
REPORTED = "2pc --crashes 1 --json"
"""The release's report on this check is kept too: a resumed search must end with the same result."""

# Release 0c5600c writes a checkpoint only when one is due.
ALWAYS_DUE = """
from everyway.cli import main
from everyway.explorer.tables.checkpoint import Checkpoints
Checkpoints.is_due = True
main()
"""


def check(commit, words, folder):
    program = ["-c", ALWAYS_DUE] if commit == "0c5600c" else ["-m", "everyway"]
    command = [sys.executable, "-BP", *program, "check", *words.split()]
    return subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True, check=False).stdout


def digest(text):
    return hashlib.blake2b(text.encode()).hexdigest()


def forget_folder(stored):
    if stored.get("provenance", {}).get("folder"):
        stored["provenance"]["folder"] = "."


def make_portable(folder):
    (folder / "lock").unlink(missing_ok=True)
    if (journal := folder / "climb.jsonl").exists():
        first, rest = journal.read_text().split("\n", 1)
        head = json.loads(first)
        head["request"]["folder"] = "."
        forget_folder(head)
        journal.write_text(f"{json.dumps(head)}\n{rest}")
        return
    files = {file: json.loads(file.read_text()) for file in folder.glob("*/contents.json")}
    if (latest := folder / "latest.json").exists():
        pointer = json.loads(latest.read_text())
        newest = folder / pointer["latest"] / "contents.json"
        files[newest]["request"]["folder"] = "."
        latest.write_text(json.dumps({**pointer, "contents": digest(json.dumps(files[newest]))}))
    else:
        newest = max(files, key=lambda file: files[file]["contents"]["number"])
        files[newest]["contents"]["request"]["folder"] = "."
        forget_folder(files[newest]["contents"])
        files[newest]["digest"] = digest(json.dumps(files[newest]["contents"]))
    newest.write_text(json.dumps(files[newest]))
    for file in files.keys() - {newest}:
        shutil.rmtree(file.parent)


def main(commit):
    shutil.rmtree(HERE / commit, ignore_errors=True)
    with tempfile.TemporaryDirectory() as scratch:
        folder = shutil.copytree(HERE / "models", Path(scratch, "models"))
        for name, words in SEARCHES[commit].items():
            check(commit, f"{words} --quiet --checkpoint {name}", folder)
            make_portable(shutil.copytree(folder / name, HERE / commit / name))
        (HERE / commit / "2pc.json").write_text(check(commit, REPORTED, folder))


if __name__ == "__main__":
    main(sys.argv[1])
