"""Chooses the combinations of a design, a route and the other factors."""

import random
from functools import cache
from itertools import combinations, product
from typing import NamedTuple

from designs.design import DESIGNS, RIGHT
from designs.projects import CHANGES, LAYOUTS, NAMINGS, is_irrelevant
from designs.routes import PYTHON_ROUTES, ROUTES, SAFETY_ROUTES

CANDIDATES_PER_PAIR = 8
SAMPLED_FACTORS = [
    ("design",),
    ("change", "version"),
    ("route", "version"),
    ("route", "times"),
    ("route", "model_naming"),
    ("route", "promise_naming"),
    ("layout", "model_naming"),
    ("layout", "promise_naming"),
    ("model_naming", "promise_naming"),
]
"""CI has every combination of values within each of these groups. The campaign has all pairs of factors."""


class Case(NamedTuple):
    design: str
    version: str
    route: str = "check"
    change: str = "unchanged"
    layout: str = "inline"
    model_naming: str = "file"
    promise_naming: str = "file"
    times: int = 1

    def __str__(self):
        return "-".join(map(str, self))


def basic_cases():
    return [Case(name, version) for name, design in DESIGNS.items() for version in (RIGHT, *design.breaks)]


def pairs_in(case):
    """Return the pairs of factors in a case. All wrong versions of a design count as one value."""
    return set(combinations([_factor(position, value) for position, value in enumerate(case)], 2))


def pairwise_cases():
    """Return cases in which each pair of values occurs that can occur together."""
    generator = random.Random(0)
    chosen, covered = [], set()

    def add_best(domains):
        candidates = [_draw(domains, generator) for _ in range(CANDIDATES_PER_PAIR)]
        chosen.append(max(candidates, key=lambda case: len(pairs_in(case) - covered)))
        covered.update(pairs_in(chosen[-1]))

    for domains in _all_domains():
        add_best(domains)
    for domains in _all_domains():
        for first, second in combinations(range(len(domains)), 2):
            for left, right in product(domains[first], domains[second]):
                if (_factor(first, left), _factor(second, right)) not in covered:
                    narrowed = list(domains)
                    narrowed[first], narrowed[second] = [left], [right]
                    add_best(narrowed)
    return chosen


def covering_sample(cases):
    """Return a few of the cases, which together have all that ``features_of`` finds in any of them."""
    features = {case: features_of(case) for case in cases}
    missing = set().union(*features.values())
    chosen = []
    while missing:
        # Of equally useful cases, one that asks only once takes half as long.
        chosen.append(max(cases, key=lambda case: (len(features[case] & missing), -case.times)))
        missing -= features[chosen[-1]]
    return chosen


def features_of(case):
    """Return the values of a case for each group in ``SAMPLED_FACTORS``."""
    values = case._replace(version=case.version == RIGHT)._asdict()
    return {tuple((name, values[name]) for name in names) for names in SAMPLED_FACTORS}


def campaign_cases(covered):
    """Return each version of each design by each route with each change. The other factors are random.

    A case is left out if it repeats the search of an earlier case, or of one in ``covered``.
    """
    generator = random.Random(1)
    candidates = [
        _draw(domains._replace(version=[version], change=[change]), generator)
        for domains in _all_domains()
        for version, change in product(domains.version, domains.change)
    ]
    searches = set(map(_search_of, covered))
    chosen = []
    for case in candidates:
        if _search_of(case) not in searches:
            searches.add(_search_of(case))
            chosen.append(case)
    return chosen


def _search_of(case):
    """Return the factors that select the model and the engine. The others only affect how the files are loaded."""
    writes_no_test = case.route == "as_test" and case.version == RIGHT
    route = "check" if writes_no_test else case.route
    return case.design, case.version, route, case.change


def _applies(route, design):
    needs_more = "@timeout" in design.model_source or "within_boundary" in design.model_source
    if route == "symbolic" and (needs_more or any(design.faults.values())):
        return False  # it has no late timeouts, boundaries or fault budgets
    return bool(design.node_names) or route not in ("assert_survives", *SAFETY_ROUTES)


def _factor(position, value):
    return position, (value == RIGHT if Case._fields[position] == "version" else value)


def _draw(domains, generator):
    return Case(*map(generator.choice, domains))


@cache
def _all_domains():
    """Return, for each design and each route that applies to it, the possible values of each factor."""
    found = []
    for (name, design), route in product(DESIGNS.items(), ROUTES):
        wrong = list(design.breaks)
        if route in SAFETY_ROUTES:
            wrong = [version for version in wrong if design.breaks[version] in design.safety_promises]
        if not wrong or not _applies(route, design):
            continue
        changes = [change for change in CHANGES if is_irrelevant(change, design)]
        namings = [naming for naming in NAMINGS if naming != "object" or route in PYTHON_ROUTES]
        found.append(Case([name], [RIGHT, *wrong], [route], changes, list(LAYOUTS), namings, namings, [1, 2]))
    return found
