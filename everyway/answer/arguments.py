"""Writes a ``Check`` as the arguments of a command. ``tests/api/test_arguments.py`` parses them back."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from decimal import Decimal
from enum import Enum
from fractions import Fraction

import attrs

from everyway.explorer.check import Check
from everyway.language import Budget, Fairness, System
from everyway.language.arguments import given_parameters, is_default
from everyway.language.fairness import declared_fairness
from everyway.language.faults import Faults, Timeouts
from everyway.language.semantics.outage_effects import default_effects, format_effects
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.time.rules import Rule, Timing, with_default_delay
from everyway.language.transition_system import TransitionSystem, fault_budgets, model_of
from everyway.support.shell import command_line

CHECK_OPTIONS = frozenset(
    """ascii as_test bound brief checkpoint climb copies crashes cuts deadlock debug delay diagram drift
    duplicates engine fairness graph heals invariant json lasting losses max_depth max_seconds
    max_states max_work memory network no_deadlock no_symmetry on param partitions pauses premature promise
    property quick quiet reduce report restarts search spill strict suspicions symmetry theme
    timeout_of timeouts variant verbose wipes within outage_effects""".split()  # noqa: SIM905
)
"""The names of the options of ``everyway check``. Only ``--param`` sets a parameter that has one of these names."""
_NOT_TAKEN_BY = {"check": (), "strength": ("bound",), "timing": ("timeouts", "fairness")}
"""For each command, the settings for which it has no option."""


def command_of(
    check: Check,
    model: Sequence[str],
    promises: Iterable[str] | None = None,
    *,
    name: str = "check",
    is_automatic: bool = False,
    options: Sequence[str] = (),
) -> str:
    """Return the command that repeats a check, with every setting that is not the model's own.

    Args:
        check: the check.
        model: the arguments that name its model and variant.
        promises: the names of the promises to select. By default these are those that came from other files.
        name: the command.
        is_automatic: whether the command starts an automatic search at the faults of the check.
        options: further arguments.
    """
    settings, faults = (
        system_settings(check.system, may_add_faults=is_automatic),
        fault_settings(check.system),
    )
    if check.bound:
        settings["bound"] = check.bound.argument
    omitted = [*_NOT_TAKEN_BY[name], *(["timeouts"] if _implies_timeouts(check) else [])]
    words = [*_time_arguments(check), *_parameter_arguments(check.system)]
    for option, value in (settings | faults).items():
        if option not in omitted:
            words += [f"--{option}", value]
    names_faults = bool(faults.keys() - {"heals"})
    if name == "check" and isinstance(check.system, System) and is_automatic == names_faults:
        words += ["--climb"] if is_automatic else ["--crashes", "0"]
    for promise in check.origins if promises is None else promises:
        words += ["-p", check.word_for(promise)]
    return command_line(["everyway", name, *model, *words, *options])


def fault_settings(system: TransitionSystem) -> dict[str, str]:
    """Return the fault budgets of a system. Without a budget of heals, every partition may heal."""
    return {
        kind: format_budget(budget) for kind, budget in fault_budgets(system) if budget or kind == "heals"
    }


def system_settings(system: TransitionSystem, *, may_add_faults: bool = False) -> dict[str, str]:
    """Return the options that change a protocol's own semantics, apart from faults and bounds."""
    if not isinstance(system, System):
        return {}
    settings = {}
    if system.overrides_timeouts:
        settings["timeouts"] = system.timeouts.value
    if system.network is not System(system.protocol).network:
        settings["network"] = system.network.value
    if system.copies is not None:
        settings["copies"] = str(system.copies)
    has_other_effects = system.outage_effects != default_effects(system.protocol.assumes)
    if has_other_effects and (system.has_outages or may_add_faults):
        settings["outage-effects"] = format_effects(system.outage_effects)
    if system.fairness != declared_fairness(system.protocol):
        settings["fairness"] = format_fairness(system.fairness, declared_fairness(system.protocol))
    return settings


def _implies_timeouts(check: Check) -> bool:
    """Return whether the time bounds select early timeouts anyway, as they do for a model without durations."""
    if check.timing is None or check.system.timeouts is not Timeouts.EARLY:
        return False
    return System(check.system.protocol).time_mode is not TimeMode.DURATIONS


def _parameter_arguments(system: TransitionSystem) -> Iterator[str]:
    """Yield the options for the parameters that were given, or that the search has changed."""
    model = model_of(system)
    for name, given in given_parameters(model).items():
        # Naming a switch with ``more=`` keeps the automatic search from flipping it, even at its default.
        is_implied = is_default(type(model), name, given) and not isinstance(given, bool)
        if is_implied or not isinstance(given, int | float | str | Enum):
            continue
        value = given.name.lower().replace("_", "-") if isinstance(given, Enum) else given
        flag = name.lstrip("_").replace("_", "-")
        if name.lstrip("_") in CHECK_OPTIONS:
            yield from ("--param", f"{name}={value}")
        elif isinstance(value, bool):
            yield f"--{flag}" if value else f"--no-{flag}"
        else:
            yield from (f"--{flag}", str(value))


def _time_arguments(check: Check) -> Iterator[str]:
    """Yield the options for the time bounds that the model does not declare."""
    timing = check.timing
    if timing is None:
        return
    declared = check.system.protocol.declared_timing() or Timing()
    if check.time_mode is TimeMode.DURATIONS:
        declared = with_default_delay(declared)
    if timing.delay != declared.delay:
        yield f"--delay={format_rule(timing.delay)}"
    for option, field in (("delay", "delays"), ("timeout-of", "timeouts"), ("lasting", "lasting")):
        for rule in _changed_rules(getattr(timing, field), getattr(declared, field)):
            yield f"--{option}={rule.name}={format_rule(rule)}"
    for rule in declared.lasting:
        if timing.length_of(rule.name) is None:
            yield f"--lasting={rule.name}=any"
    if timing.drift != declared.drift:
        yield f"--drift={_decimal(100 * timing.drift)}%"


def _changed_rules(rules: Sequence[Rule], declared: Collection[Rule]) -> Sequence[Rule]:
    """Return the rules from the first one that is not declared. The last match applies, so their order matters."""
    return next((rules[position:] for position, rule in enumerate(rules) if rule not in declared), ())


def format_rule(rule: Rule) -> str:
    """Return the time of a rule exactly, as ``parse_rule`` reads it."""
    low, high = rule.takes.low, rule.takes.high
    if rule.takes.is_any:
        return "any"
    unit, per_second = ("ms", 1000) if 0 < (high or low) < 1 else ("s", 1)
    if high is None:
        return f"{_decimal(low * per_second)}{unit}.."
    is_one_time = not low if rule.kind == "length" else low == high  # as a length, one time is a maximum
    ends = [high] if is_one_time else [low, high]
    return "..".join(_decimal(end * per_second) for end in ends) + unit


def _decimal(number: Fraction) -> str:
    return f"{Decimal(number.numerator) / number.denominator:f}"


def format_fairness(fairness: Fairness, declared: Fairness | None = None) -> str:
    """Return the text that ``Fairness.updated`` needs to turn the declared or default fairness into this one."""
    keeps_strength = declared is not None and fairness != declared and fairness.choices is declared.choices
    words = [] if keeps_strength else [fairness.choices.value]
    base = (declared or Fairness()).updated(",".join(words))
    for name, value in attrs.asdict(fairness, recurse=False).items():
        if name == "exempt":
            kept = base.exempt if keeps_strength and base.exempt <= value else frozenset()
            if not base.exempt <= value:
                words.append("exempt=")
            words += [f"exempt={handler}" for handler in sorted(value - kept)]
        elif value != getattr(base, name):
            words.append(f"{name}={getattr(value, 'value', value)}")
    return ",".join(words)


def format_budget(budget: Budget) -> str:
    """Return a fault budget as ``Budget.parsed`` reads it."""
    return f"{budget.limit}:{','.join(budget.only)}".removesuffix(":")


def with_faults(check: Check, faults: Faults) -> Check:
    """Return a check with other fault budgets, unless its model has no faults."""
    if not isinstance(check.system, System):
        return check
    return attrs.evolve(check, system=check.system.replace(faults=faults))
