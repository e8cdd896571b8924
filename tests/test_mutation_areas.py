"""Mutation testing covers every file that can grant or withhold a pass."""

import runpy

from testkit.source_files import FILES, ROOT

TABLES = runpy.run_path(str(ROOT / "benchmarks" / "mutation_areas.py"))


def test_every_source_file_has_an_area_or_is_exempt():
    covered = TABLES["area_of_each_file"]()
    sources = [path.relative_to(ROOT) for path in FILES.values()]
    missing = [
        path
        for path in sources
        if path not in covered and not any(map(path.is_relative_to, TABLES["EXEMPT"]))
    ]
    assert missing == [], "add these to AREAS or EXEMPT in benchmarks/mutation_areas.py"


def test_every_listed_path_exists():
    patterns = [*TABLES["EXEMPT"]]
    for area in TABLES["AREAS"].values():
        patterns += [*area.sources, *(test.partition("::")[0] for test in area.tests)]
    assert [pattern for pattern in patterns if not any(ROOT.glob(pattern))] == []
