"""Properties: what a protocol promises, as Python predicates over its states.

A predicate returns ``True`` or ``False``. Instead of ``False`` it may return the reason as a string, or
``broken(reason, nodes)`` to also name the nodes involved. In a premise a string has its truth value in Python.
The predicate of ``always`` or ``every_step`` may instead consist of ``assert`` statements.
"""

import inspect
import re
from collections.abc import Callable
from enum import Enum
from functools import lru_cache, partial
from typing import Any, NoReturn, overload

from attrs import field, frozen

from everyway.inspection.places import definition_place, error_place, origin, place_in_model
from everyway.inspection.source import function_name
from everyway.language.node import Node
from everyway.language.purity.asserts import DiscardTest, consists_of_asserts, may_assert
from everyway.language.purity.model_code import ModelCode
from everyway.support.address_space import raise_if_out_of_memory
from everyway.support.errors import EverywayError, ModelError, describe_failure
from everyway.support.truth_value import is_numpy_bool

from .request_fields import call_predicate
lazy from .temporal import both, either, opposite

Predicate = Callable[..., Any]


class PropertyKind(Enum):
    """The kind of a property; the value is shown in reports."""

    ALWAYS = "always"
    """True in every reachable state."""
    NEVER = "never"
    """True in no reachable state."""
    EVERY_STEP = "on every step"
    """True for every reachable step: (state before, action, state after)."""
    POSSIBLE = "possible"
    """True in some reachable state."""
    RECOVERABLE = "recoverable"
    """A state in which it is true can be reached from every reachable state (AG EF in CTL)."""
    NO_DEADLOCK = "no deadlock"
    """True in every reachable state without enabled actions."""
    TEMPORAL = "over time"
    """True for every fair run; see ``temporal.py``."""
    ATOM = "atom"
    """Not a property by itself, but a state predicate within a temporal formula."""


_ASSERTING_KINDS = (PropertyKind.ALWAYS, PropertyKind.EVERY_STEP)
"""The kinds of property that a failed ``assert`` violates. In others its meaning is unclear, so it is a model error."""


class Role(Enum):
    """How a formula uses an atom. This determines the meaning of a string that its predicate returns."""

    GOAL = "goal"
    """A string is the reason why the predicate is false."""
    NEGATED_GOAL = "negated goal"
    """Like ``GOAL``, but a false result favours the property, so an ambiguous one-word string is an error."""
    PREMISE = "premise"
    """A non-empty string is true, as in Python."""
    FORBIDDEN = "forbidden"
    """The predicate of ``never``: a string or ``broken(...)`` is the reason why it is true."""


@frozen
class Broken:
    """Why a predicate is false, and the nodes responsible."""

    reason: str = ""
    nodes: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return False


def broken(reason: str, nodes: Any = ()) -> Broken:
    """Return a false result for a predicate, with the ``reason`` and the responsible ``nodes`` (nodes or ids).

    >>> broken("P1 committed although P2 aborted", ["P1", "P2"]).nodes
    ('P1', 'P2')
    """
    if not isinstance(reason, str):
        raise ModelError(f"broken({reason!r}) needs the reason as a string first, and then the nodes.")
    several = (nodes,) if isinstance(nodes, (str, Node, int)) else nodes
    return Broken(reason, tuple(node.id if isinstance(node, Node) else str(node) for node in several))


@frozen
class Property:
    """A property to check, also called a promise. Create one with ``always``, ``eventually`` or a similar function.

    ``&``, ``|`` and ``~`` combine ``always``, ``never`` and temporal properties into a temporal property.
    """

    name: str
    kind: PropertyKind
    predicate: Predicate
    promise: str = ""
    """The promise in one sentence, from the predicate's docstring."""
    when: Predicate | None = None
    """The premise: the property is checked only where this is true."""
    repairs: bool = True
    """For ``recoverable``: whether recovery may rely on node restarts and partition heals."""
    formula: Any = None
    """For temporal properties: the formula; see ``temporal.py``."""
    refines: Any = None
    """For ``implements``: the specification and the mapping; see ``refinement.py``."""
    role: Role = field(default=Role.GOAL, kw_only=True, repr=False)
    """For atoms: how the formula uses it."""
    only_asserts: bool = field(default=False, kw_only=True, repr=False)
    """Whether the predicate answers with ``assert`` statements, so that it is true if it returns None."""

    awaits_restarts: bool = field(default=False, kw_only=True, repr=False)
    """For ``recoverable``: whether it promises nothing while a node stays down, as if restarts were fair."""

    def __attrs_post_init__(self) -> None:
        if not isinstance(self.name, str):
            raise ModelError(f"a property's name must be a string, not {self.name!r}.")
        if self.when is not None and not callable(self.when):
            raise ModelError(
                f"property '{self.name}': when= takes a function of the state, not {_describe(self.when)}."
            )

    def judge(self, *arguments: Any) -> Broken | None:
        """Evaluate the property on a state or step: return None if it is satisfied, or else the reason why not.

        For ``never`` the predicate must be false. Raises ``ModelError`` if the predicate raises, or returns an invalid
        value.
        """
        answer = self._evaluate(self.predicate, arguments, is_premise=self.role is Role.PREMISE)
        if self.kind is PropertyKind.NEVER:
            if answer is False:
                return None
            return Broken() if answer is True else _as_broken(answer)
        if answer is True or (answer is not False and self.role is Role.FORBIDDEN):
            return None
        if self.role is Role.NEGATED_GOAL and may_be_a_name(answer):
            raise ModelError(
                f"property '{self.name}' returned {answer!r}{_where(self.predicate)}, in the state: {arguments[0]}\n"
                f"{AMBIGUOUS_STRING}",
                place=definition_place(self.predicate),
            )
        return _as_broken(answer)

    def judge_start(self, state: Any) -> Broken | None:
        """Return why a refinement does not allow an initial state; None if it does."""
        if self.refines is None:
            return None
        answer = self._evaluate(self.refines.at_start, (state,), or_none=True)
        return None if answer is None else _as_broken(answer)

    def is_premise_met(self, *arguments: Any) -> bool:
        """Return whether the property applies to this state or step."""
        return self.when is None or self._evaluate(self.when, arguments, is_premise=True) is True

    def _evaluate(
        self,
        predicate: Predicate,
        arguments: tuple[Any, ...],
        *,
        or_none: bool = False,
        is_premise: bool = False,
    ) -> Any:
        try:
            if self.only_asserts and not is_premise:
                _discard_test(predicate).run(arguments)
            answer = call_predicate(predicate, arguments)
        except EverywayError as error:
            place = f" ({origin(error)})" if place_in_model(error) else _where(predicate)
            raise ModelError(
                f"property '{self.name}'{place}: {error}",
                code=error.code,
                place=error_place(error) or definition_place(predicate),
            ) from error
        except Exception as error:
            raise_if_out_of_memory(error)
            if isinstance(error, AssertionError) and self.kind in _ASSERTING_KINDS and not is_premise:
                message = str(error).partition("\n")[0]
                return Broken("" if message.startswith("assert ") else message)  # without pytest's addition
            raise ModelError(
                f"property '{self.name}' {describe_failure(error)} "
                f"({origin(error)}), in the state: {arguments[0]}",
                code="raised",
                place=origin(error),
            ) from error
        if isinstance(answer, (bool, Broken)) or (or_none and answer is None):
            return answer
        if answer is None and self.only_asserts and not is_premise:
            return True
        if isinstance(answer, str) and (answer or is_premise):
            return bool(answer) if is_premise else answer
        if is_numpy_bool(answer):
            return bool(answer)
        if inspect.iscoroutine(answer):
            answer.close()  # or Python warns that it was never awaited
        advice = _advice(answer, is_premise)
        if answer is None and not is_premise and may_assert(predicate):
            advice += f" {_ASSERTS_ALONE}"
        raise ModelError(
            f"property '{self.name}' returned {_describe(answer)}{_where(predicate)}, in the state: {arguments[0]}\n"
            f"{advice}",
            place=definition_place(predicate),
        )

    def __bool__(self) -> NoReturn:
        raise ModelError(
            f"the promise '{self.name}' has no truth value, so 'and', 'or', 'not' and 'if' cannot be applied to it.\n"
            f"Combine promises with &, | and ~, or list each of them in promises(). To test whether a variable holds "
            f"one, write 'is not None'."
        )

    def __and__(self, other: Property) -> Property:
        """Return the temporal property that every fair run satisfies both operands."""
        return both(self, other)

    def __or__(self, other: Property) -> Property:
        """Return the temporal property that every fair run satisfies at least one operand."""
        return either(self, other)

    def __rand__(self, other: Property) -> Property:
        return both(other, self)

    def __ror__(self, other: Property) -> Property:
        return either(other, self)

    def __invert__(self) -> Property:
        """Return the temporal property that no fair run satisfies this one."""
        return opposite(self)

    def __str__(self) -> str:
        return self.name


_ASSERTS_ALONE = (
    "Asserts alone suffice only under @always or @every_step, in a function that has a source file and returns no "
    "value anywhere."
)
AMBIGUOUS_STRING = (
    "It is not clear whether this string means true, as in Python, or is the reason why the predicate is false. Return "
    "bool(...) for the first, or broken(reason) for the second."
)


def may_be_a_name(answer: Any) -> bool:
    """Return whether a predicate's result is a single word: more likely a value from the state than a reason."""
    return isinstance(answer, str) and len(answer.split()) < 2


def _describe(value: Any) -> str:
    """Return a value that is not a truth value as text for an error message."""
    if isinstance(value, Property):
        return f"the promise '{value.name}'"
    if inspect.isroutine(value):
        return f"the function {value.__name__}"
    if inspect.isgenerator(value):
        return "a generator"
    return "a coroutine" if inspect.iscoroutine(value) else repr(value)


def _advice(answer: Any, is_premise: bool) -> str:
    """Return advice for the error message about a predicate's invalid result."""
    if isinstance(answer, Property):
        return "A predicate is about one state. Combine promises outside of it, with &, | and ~, or by nesting them."
    if inspect.isroutine(answer):
        return "A predicate returns True or False: call the function."
    if inspect.isgenerator(answer):
        return "A predicate returns True or False: apply all(...) or any(...) to the generator."
    if inspect.iscoroutine(answer):
        return "A predicate returns True or False: define it with def, not async def."
    if is_premise:
        return "A premise returns True or False; write bool(...) for Python's truth value."
    return "A predicate returns True or False, or instead of False the reason as a string, or broken(reason, nodes)."


def _where(predicate: Predicate) -> str:
    """Return the file and line of a predicate for error messages; nothing if it has none."""
    place = definition_place(predicate)
    return f" ({place})" if place else ""


def _as_broken(answer: Any) -> Broken:
    if isinstance(answer, Broken):
        return answer
    return Broken(answer) if isinstance(answer, str) else Broken()


Decorated = Callable[[Predicate], Property]


def _property_of(
    predicate: Predicate, kind: PropertyKind, name: str, when: Predicate | None, repairs: bool = True
) -> Property:
    if isinstance(predicate, Property):
        raise ModelError(
            f"'{predicate.name}' is a promise already, but '{kind.value}' needs a predicate over a state or a "
            f"step.\nOnly temporal properties nest: for always(eventually(p)) write always_eventually(p)."
        )
    if not callable(predicate):
        raise ModelError(f"a property needs a predicate over a state or a step, not {predicate!r}.")
    words = name or function_name(predicate)
    if not words:
        raise ModelError("a property made from a lambda needs a name: always(lambda world: ..., name='...').")
    only_asserts = kind in _ASSERTING_KINDS and consists_of_asserts(predicate)
    return Property(
        words, kind, predicate, summarize_docstring(predicate), when, repairs, only_asserts=only_asserts
    )


@lru_cache(maxsize=256)
def _discard_test(predicate: Predicate) -> DiscardTest:
    return DiscardTest(predicate, ModelCode([predicate]).functions)


def summarize_docstring(predicate: object) -> str:
    """Return the first paragraph of a predicate's docstring as one line; for a ``partial``, that of its function."""
    while isinstance(predicate, partial) and "__doc__" not in vars(predicate):
        predicate = predicate.func
    return " ".join((predicate.__doc__ or "").strip().split("\n\n")[0].split())


def claim_of(prop: Property) -> str:
    """Return the name of a property as reports show it. The name of a ``never`` predicate alone says the opposite."""
    if prop.kind is not PropertyKind.NEVER or re.match(r"never\b", prop.name, re.IGNORECASE):
        return prop.name
    is_negated = re.search(r"\b(never|no|not|nobody|nothing|none)\b", prop.name, re.IGNORECASE)
    if is_negated and prop.name != function_name(prop.predicate):
        return f"{prop.name} (never)"  # a given name, such as "no lost write", may state the claim already
    return f"never {prop.name}"


def _decorator(
    predicate: Predicate | None,
    kind: PropertyKind,
    name: str,
    when: Predicate | None = None,
    repairs: bool = True,
) -> Any:
    if predicate is None:
        return lambda later: _property_of(later, kind, name, when, repairs)
    return _property_of(predicate, kind, name, when, repairs)


@overload
def always(predicate: Predicate, *, name: str = "", when: Predicate | None = None) -> Property: ...
@overload
def always(*, name: str = "", when: Predicate | None = None) -> Decorated: ...
def always(predicate: Predicate | None = None, *, name: str = "", when: Predicate | None = None) -> Any:
    """Declare an invariant: a predicate that is true in every reachable state. Usable as a decorator.

    Args:
        predicate: a function of the state that returns True or False, or instead of False a reason or ``broken(...)``.
            A failed ``assert`` counts as False. The docstring's first paragraph describes the property in reports.
        name: the property's name; by default that of the predicate.
        when: a premise; the predicate is checked only in states where this function is true.

    >>> @always
    ... def agreement(world):
    ...     '''No two nodes decide differently.'''
    ...     return len({node.decision for node in world if node.decision}) <= 1
    >>> agreement.name, agreement.promise
    ('agreement', 'No two nodes decide differently.')
    """
    return _decorator(predicate, PropertyKind.ALWAYS, name, when)


@overload
def never(predicate: Predicate, *, name: str = "", when: Predicate | None = None) -> Property: ...
@overload
def never(*, name: str = "", when: Predicate | None = None) -> Decorated: ...
def never(predicate: Predicate | None = None, *, name: str = "", when: Predicate | None = None) -> Any:
    """Claim that a predicate is false in every reachable state. Usable as a decorator.

    Instead of True, the predicate may return a string that explains the violation. ``name`` and ``when`` are as for
    ``always``.
    """
    return _decorator(predicate, PropertyKind.NEVER, name, when)


@overload
def every_step(predicate: Predicate, *, name: str = "", when: Predicate | None = None) -> Property: ...
@overload
def every_step(*, name: str = "", when: Predicate | None = None) -> Decorated: ...
def every_step(predicate: Predicate | None = None, *, name: str = "", when: Predicate | None = None) -> Any:
    """Claim that ``predicate(before, action, after)`` is true for every reachable step. Usable as a decorator.

    ``before`` and ``after`` are states. ``name`` is as for ``always``; the premise ``when`` takes the same three
    arguments as the predicate.
    """
    return _decorator(predicate, PropertyKind.EVERY_STEP, name, when)


@overload
def possible(predicate: Predicate, *, name: str = "") -> Property: ...
@overload
def possible(*, name: str = "") -> Decorated: ...
def possible(predicate: Predicate | None = None, *, name: str = "") -> Any:
    """Claim that some reachable state satisfies a predicate. Usable as a decorator.

    The check shows a shortest path to such a state. ``name`` defaults to that of the predicate.
    """
    return _decorator(predicate, PropertyKind.POSSIBLE, name)


@overload
def recoverable(
    predicate: Predicate, *, name: str = "", when: Predicate | None = None, repairs: bool = True
) -> Property: ...
@overload
def recoverable(*, name: str = "", when: Predicate | None = None, repairs: bool = True) -> Decorated: ...
def recoverable(
    predicate: Predicate | None = None,
    *,
    name: str = "",
    when: Predicate | None = None,
    repairs: bool = True,
) -> Any:
    """Claim that a state satisfying the predicate can be reached from every reachable state (AG EF).

    The path to that state may use no further faults. Usable as a decorator.

    Args:
        predicate: a function of the state that identifies the goal.
        name: the property's name; by default that of the predicate.
        when: restricts the claim to states where this function is true. The protocol's ``state_constraint`` does the
            same, so exhausting a bound of the model is not a violation.
        repairs: whether the path may use restarts and heals. If False, only a fault with a length may end.
    """
    return _decorator(predicate, PropertyKind.RECOVERABLE, name, when, repairs)


def no_deadlock(is_final: Predicate) -> Property:
    """Claim that ``is_final(state)`` is true in every state without enabled actions.

    Faults, and steps that change nothing, do not count as enabled.
    """
    return Property(
        "no deadlock",
        PropertyKind.NO_DEADLOCK,
        is_final,
        "Every state in which nothing more can happen is a final state.",
    )
