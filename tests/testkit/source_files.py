"""The source files of the package, by module name."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOP_FOLDERS = ("language", "invariants", "explorer", "counterexamples", "models", "proofs", "docs")


def module_name(path: Path) -> str:
    parts = path.relative_to(ROOT).with_suffix("").parts
    return ".".join(parts if parts[0] == "everyway" else ["everyway", *parts]).removesuffix(".__init__")


FILES = {
    module_name(path): path
    for folder in ("everyway", *TOP_FOLDERS)
    for path in sorted((ROOT / folder).rglob("*.py"))
    if path.resolve() == path
}
