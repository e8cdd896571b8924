"""A violation under unlimited faults or a lowered parameter is recorded in the configuration that its run needs."""

import math
from fractions import Fraction

from testkit.automata import Automaton, names_in, run_of
from testkit.search_space import AXES, Cluster, at

from everyway import Faults, Outcome, Timing, always
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.shrunk_violations import (
    add_with_default_parameters,
    add_with_numbers,
)
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.verdict import Verdict


class Sender(Cluster):
    def nodes(self):
        return {"A": Automaton(((0, "choice", 1, "B!x"),)), "B": Automaton(((0, "x", 1),))}


class TimedSender(Sender):
    timing = Timing("0ms..1ms")


@always
def is_not_lost(world):
    return world["A"].phase == world["B"].phase or bool(list(world.in_flight()))


@always
def is_not_sent(world):
    return world["A"].phase == 0


def runs_of(evidence, promise):
    return {config: names_in(found.path) for config, found in evidence.violations[promise.name].items()}


def test_a_violation_under_any_number_of_faults_gets_the_number_that_its_run_has():
    evidence = Evidence(Sender(), CheckTemplate((is_not_lost,), ()), Faults(), AXES)
    config = at(losses=ANY)
    run = run_of(evidence.check_at(config).system, "A choice, loss x")
    violation = Verdict(is_not_lost, Outcome.VIOLATED, run)
    assert add_with_numbers(evidence, config, is_not_lost.name, violation, math.inf) == at(losses=1)
    assert runs_of(evidence, is_not_lost) == {at(losses=1): "A choice, loss x"}


def test_a_timed_violation_with_a_lowered_parameter_counts_for_the_default_that_allows_its_run():
    evidence = Evidence(TimedSender(), CheckTemplate((is_not_sent,), ()), Faults(), AXES)
    config = at(retries=1)
    run = run_of(evidence.check_at(config).system, "A choice")
    violation = Verdict(is_not_sent, Outcome.VIOLATED, run, times=(Fraction(0), Fraction(0)))
    add_with_default_parameters(evidence, config, is_not_sent.name, violation)
    assert runs_of(evidence, is_not_sent) == {at(): "A choice"}
