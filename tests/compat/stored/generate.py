"""Writes the files that users store with a release. Run it with that release's Python:

    python -P tests/compat/stored/generate.py COMMIT

Each folder holds a search that was stopped early. The files are the release's own, except that the working directory
in them is replaced by ".", and that older checkpoints and locks are left out. From 29bda4e on, ``reports`` holds JSON
reports, and ``live`` what the tests in ``application`` save; these need PostgreSQL, Redis and Flask.

c4f9a64 is no release. It writes ``everyway-climb/2``, which release 0.3 promised to read.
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
    "c4f9a64": {"counters-climb": "counters.py --within 60s --on 1"},
    "4098ef5": {
        "2pc": "2pc --crashes 1 --max-states 40",
        "faults": "3pc --participants 1 --cuts 1 --crashes 1 --restarts 1 --wipes 1 --max-states 60",
        "unlimited": "2pc --participants 1 --losses any --crashes any --max-states 20",
        "symmetric": "2pc --participants 3 --partitions 1 --losses 1 --max-states 60",
        "shared": "job-table --jobs 4 --max-states 50",
        "counters": "counters.py --max-states 10",
        "counters-climb": "counters.py --within 60s --on 1",
        "2pc-climb": "2pc --property agreement --max-work 1 --on 1",
    },
}
SEARCHES["e6212a4"] = SEARCHES["4098ef5"]
SEARCHES["bf8e7b3"] = SEARCHES["4098ef5"] | {
    "bully": "bully --max-states 400",
    "bully-climb": "bully --max-work 1 --on 1",
}
SEARCHES["ee5b30e"] = SEARCHES["bf8e7b3"] | {"timers": "3pc --losses 2 --property agreement --max-states 200"}
SEARCHES["bd70248"] = SEARCHES["ee5b30e"]
SEARCHES["9e4deb8"] = SEARCHES["ee5b30e"]
SEARCHES["bf8e7b3"]["raft-climb"] = "raft --max-work 1 --on 1"
REPORTS = {
    "29bda4e": {
        "claims": "claims 2pc.blocking --on 1 --json",
        "history": "history history.txt --object register --json",
        "logs": "explain 2pc P1.jsonl --json",
        "brief": "check 2pc --crashes 1 --brief",
        "error": "check no-such-model --json",
    },
}
REPORTS["4098ef5"] = REPORTS["29bda4e"] | {"prove-protocol": "prove --model gray-lamport --json"}
REPORTS["e6212a4"] = REPORTS["4098ef5"]
REPORTS["bf8e7b3"] = REPORTS["4098ef5"]
REPORTS["ee5b30e"] = REPORTS["4098ef5"]
REPORTS["bd70248"] = REPORTS["4098ef5"]
REPORTS["9e4deb8"] = REPORTS["4098ef5"]
LEMMAS = {"4098ef5": {"gray-lamport": "--model gray-lamport", "2pc": "--model 2pc --property agreement"}}
LEMMAS["e6212a4"] = LEMMAS["4098ef5"]
LEMMAS["bf8e7b3"] = LEMMAS["4098ef5"]
LEMMAS["ee5b30e"] = LEMMAS["4098ef5"]
LEMMAS["bd70248"] = LEMMAS["4098ef5"]
LEMMAS["9e4deb8"] = LEMMAS["4098ef5"]
REGRESSION_TESTS = {
    "4098ef5": {
        "blocking": "2pc --crashes 1",
        "cut": "3pc --cuts 2 --property agreement",
        "wipe": "paxos --wipes 1 --property agreement",
        "any_losses": "2pc --variant as-noted --losses any",
        "duel": "duel --crashes 0",
    },
    "e6212a4": {
        "blocking": "2pc --crashes 1",
        "partition": "3pc --partitions 1 --property agreement",
        "reduced": "paxos --wipes 1 --property agreement --reduce",
        "duplicate": "alternating-bit --variant no-bit --duplicates 1",
        "duel": "duel --crashes 0",
    },
    "bf8e7b3": {
        "blocking": "2pc --crashes 1",
        "lost_abort": "3pc --variant textbook --losses 1:abort --property agreement",
        "resent": "outbox --variant textbook --orders 1 --losses 1",
        "unavailable": "cap --partitions 1 --property available",
        "split_brain": "split-brain --variant textbook --crashes 0",
        "two_leaders": "raft --variant textbook --crashes 0 --property election-safety",
        "duel": "duel --crashes 0",
    },
}
"""They go to ``../as_test_COMMIT``."""
REGRESSION_TESTS["ee5b30e"] = REGRESSION_TESTS["bf8e7b3"] | {
    "lost_commit": "2pc --variant textbook --losses 1:commit --property non-blocking",
    "partition": "3pc --partitions 1 --property agreement",
    "wipe": "paxos --wipes 1 --property agreement",
}
REGRESSION_TESTS["bd70248"] = REGRESSION_TESTS["ee5b30e"] | {"timers": "3pc --losses 2 --property agreement"}
REGRESSION_TESTS["9e4deb8"] = REGRESSION_TESTS["bd70248"]
REPORTED = "2pc --crashes 1 --json"
"""The release's report on this check is kept too: a resumed search must end with the same result."""

# Release 0c5600c writes a checkpoint only when one is due.
ALWAYS_DUE = """
from everyway.cli import main
from everyway.explorer.tables.checkpoint import Checkpoints
Checkpoints.is_due = True
main()
"""


def run(commit, words, folder):
    program = ["-c", ALWAYS_DUE] if commit == "0c5600c" else ["-m", "everyway"]
    command = [sys.executable, "-BP", *program, *words.split()]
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


def save_live_files(commit, scratch):
    folder = shutil.copytree(HERE / "application", scratch / "application")
    pytest = [sys.executable, "-B", "-m", "pytest", "-q"]
    # Only later releases lose a request before it is executed, which they save as everyway-schedule/2.
    selection = ["-k", "not dropped_write"] if commit in ("29bda4e", "4098ef5") else []
    subprocess.run([*pytest, "live_cases.py", *selection], cwd=folder, check=True)
    if commit != "29bda4e":
        options = ["--races", "--races-accept=Likes are approximate.", "--races-json=races.json"]
        subprocess.run([*pytest, "race_cases.py", *options], cwd=folder, check=True)
    for file in folder.iterdir():
        if file.suffix in (".schedule", ".json", ".toml"):
            save(HERE / commit / "live" / file.name, file.read_text().replace(str(folder), "."))


def save(path, text):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)


def main(commit):
    shutil.rmtree(HERE / commit, ignore_errors=True)
    with tempfile.TemporaryDirectory() as scratch:
        folder = shutil.copytree(HERE / "models", Path(scratch, "models"))
        for name, words in SEARCHES[commit].items():
            run(commit, f"check {words} --quiet --checkpoint {name}", folder)
            make_portable(shutil.copytree(folder / name, HERE / commit / name))
        if "2pc" in SEARCHES[commit]:
            save(HERE / commit / "2pc.json", run(commit, f"check {REPORTED}", folder))
        for name, words in REPORTS.get(commit, {}).items():
            save(HERE / commit / "reports" / f"{name}.json", run(commit, words, folder))
        for name, words in LEMMAS.get(commit, {}).items():
            run(commit, f"prove {words} --save-lemmas lemmas-{name}.json", folder)
            save(HERE / commit / "lemmas" / f"{name}.json", (folder / f"lemmas-{name}.json").read_text())
        for name, words in REGRESSION_TESTS.get(commit, {}).items():
            run(commit, f"check {words} --quiet --as-test test_{name}.py", folder)
            save(HERE.parent / f"as_test_{commit}" / f"{name}.py", (folder / f"test_{name}.py").read_text())
        if commit in REPORTS:
            save_live_files(commit, Path(scratch))


if __name__ == "__main__":
    main(sys.argv[1])
