"""Writes three drafts of ``tests/designs/drafts/`` in Promela, with the same states and steps under a bound.

Timeouts are early, and there are no faults. A state beyond the bound is stored but not expanded, as in everyway. No
message is in flight twice, so a link is a set of bits, with one bit for each number.
"""

from collections.abc import Iterable

MAX_LAPS = 2


def orders(limit: int) -> str:
    """Return the model with ``client.issued`` up to a limit of at most 29."""
    steps = [("true", "issued++; link = link | 1 << issued")]
    for n in range(1, limit + 1):
        steps.append(
            _delivery("link", n, f"latest = ({n} > latest -> {n} : latest); assert(latest <= issued)")
        )
    return _model("byte issued, latest; int link", f"issued <= {limit}", steps)


def river(limit: int) -> str:
    """Return the model with ``client.connection`` up to a limit of at most 13."""
    variables = (
        "mtype = {offline, connecting, online}; mtype state = offline; byte connection, installed; "
        "bit in_grace, has_session; short killed, closed, handshakes, accepts, closes"
    )
    steps = [
        ("state == offline", "connection++; state = connecting; handshakes = handshakes | 1 << connection"),
        ("state != offline", "state = offline; closes = closes | 1 << connection"),
        (
            "in_grace",
            "in_grace = 0; has_session = 0; killed = killed | (1 << installed & ~closed); assert(!killed)",
        ),
    ]
    for n in range(1, limit + 1):
        install = f"installed = {n}; in_grace = 0; has_session = 1; {_add('accepts', n)}"
        steps += [
            _delivery("handshakes", n, _if(f"{n} > installed && !(closed & {1 << n})", install)),
            _delivery("accepts", n, _if(f"state == connecting && connection == {n}", "state = online")),
            _delivery("closes", n, _add("closed", n), _if(f"installed == {n}", "in_grace = has_session")),
        ]
    return _model(variables, f"connection <= {limit}", steps)


def token_ring(limit: int) -> str:
    """Return the model with ``first.generation`` up to a limit of at most 13, and ``first.laps`` up to ``MAX_LAPS``."""
    steps = [("true", "generation++; to_second = to_second | 1 << generation")]
    for n in range(1, limit + 1):
        output = f"assert({n} >= last); last = {n}; {_add('from_printer', n)}"
        steps += [
            _delivery("to_second", n, _add("to_printer", n)),
            _delivery("to_printer", n, _if(f"{n} >= last", output)),
            _delivery("from_printer", n, _add("to_first", n)),
            _delivery("to_first", n, _if(f"generation == {n}", f"laps++; {_add('to_second', n)}")),
        ]
    variables = "byte generation, laps, last; short to_second, to_printer, from_printer, to_first"
    return _model(variables, f"generation <= {limit} && laps <= {MAX_LAPS}", steps)


def _add(bits: str, number: int) -> str:
    return f"{bits} = {bits} | {1 << number}"


def _if(condition: str, effect: str) -> str:
    return f"if :: {condition} -> {effect} :: else fi"


def _delivery(link: str, number: int, *effects: str) -> tuple[str, str]:
    """Return the guard and the effect of a step that takes a message from a link."""
    return f"{link} & {1 << number}", "; ".join([f"{link} = {link} ^ {1 << number}", *effects])


def _model(variables: str, bound: str, steps: Iterable[tuple[str, str]]) -> str:
    options = [f"  :: d_step {{ {bound} && ({guard}) -> {effect}; skip }}" for guard, effect in steps]
    return "\n".join([f"{variables};", "active proctype all() {", "end: do", *options, "od }", ""])
