"""Theories: classes that describe a protocol in first-order logic, and their conversion to specifications.

    class Vote(Theory):
        voted = Relation(Node, Value)

        @initially
        def nobody_has_voted(self) -> Formula:
            return empty(self.voted)

        @action
        def vote(self, n: Node, v: Value) -> Step:
            return when(for_all(Value, lambda w: ~self.voted(n, w))).add(self.voted(n, v))

        @lemma
        @goal
        def one_vote(self, n: Node, v: Value, w: Value) -> Formula:
            return given(self.voted(n, v), self.voted(n, w)).then(v == w)

A method's parameters are variables. In a formula they are universally quantified. As with protocols, a variant is
a subclass that overrides methods and sets ``variant`` to its name.
"""

import inspect
from annotationlib import ForwardRef
from collections.abc import Callable, Iterable, Iterator
from typing import Any, ClassVar

from everyway.inspection.type_hints import signature_of, type_hints
from everyway.support.errors import ModelError
from everyway.support.naming import spaced

from .specification import Action, Conjunct, Derived, Specification
from .step import Step
from .syntax import (
    And,
    Atom,
    Defined,
    Equal,
    Exists,
    ForAll,
    Formula,
    Function,
    Iff,
    Implies,
    Less,
    Not,
    Or,
    Relation,
    Sort,
)

_ROLES = "everyway_roles"


def _as[Method: Callable[..., Any]](role: str, method: Method) -> Method:
    setattr(method, _ROLES, {*getattr(method, _ROLES, ()), role})
    return method


def axiom[Method: Callable[..., Any]](method: Method) -> Method:
    """Declare an assumption about fixed relations, such as that any two quorums share a node."""
    return _as("axiom", method)


def initially[Method: Callable[..., Any]](method: Method) -> Method:
    """Declare an initial condition. If there are several, all of them hold."""
    return _as("initially", method)


def action[Method: Callable[..., Any]](method: Method) -> Method:
    """Declare an action: a method that returns a step built with ``when``."""
    return _as("action", method)


def lemma[Method: Callable[..., Any]](method: Method) -> Method:
    """Declare a part of the inductive invariant."""
    return _as("lemma", method)


def goal[Method: Callable[..., Any]](method: Method) -> Method:
    """Declare a goal, which must follow from the lemmas. Combine with ``@lemma`` to make it a lemma as well."""
    return _as("goal", method)


class derived:  # noqa: N801  a decorator
    """Declare a relation that is defined by a formula; it has no state of its own."""

    def __init__(self, method: Callable[..., Formula]) -> None:
        self.method = method
        self.__doc__ = method.__doc__

    def __get__(self, theory: Theory | None, owner: type) -> Any:
        """Return a function that applies the relation to terms."""
        if theory is None:
            return self

        def applied(*arguments: Sort) -> Formula:
            variables = _parameters(type(theory), self.method)
            if [type(term) for term in arguments] != [type(variable) for variable in variables]:
                wanted = ", ".join(type(variable).word() for variable in variables)
                raise ModelError(f"{self.method.__name__}({wanted}) was applied to {arguments!r}.")
            return Defined(self.method.__name__, arguments, self.method(theory, *arguments))

        return applied


class Theory:
    """Base class of theories. Relations and functions are class attributes; the rest are decorated methods.

    The first paragraph of the subclass's docstring states the theorem, and is printed in reports.
    """

    variant: ClassVar[str] = ""
    """For a theory that deviates from its base class: the variant's name."""
    note: ClassVar[str] = ""
    """A sentence or two on the limits of the theorem, printed with the verdict."""

    @classmethod
    def specification(cls) -> Specification:
        """Return the theory as a ``Specification``.

        Raises ``ModelError`` if the theory is invalid, for example if a parameter has no sort or a method returns the
        wrong type.
        """
        return _specification(cls)

    @classmethod
    def textbook(cls) -> type[Theory]:
        """Return the theory that this one is a variant of, or this theory if it is not a variant."""
        return next(kind for kind in cls.__mro__ if issubclass(kind, Theory) and not kind.variant)

    @classmethod
    def variants(cls) -> dict[str, type[Theory]]:
        """Return the theories that deviate from this one, by variant name."""
        return {
            kind.variant: kind
            for kind in _subclasses(cls)
            if "variant" in vars(kind) and kind.variant and kind.textbook() is cls
        }

    @classmethod
    def about(cls) -> str:
        """Return the docstring's first paragraph in one line."""
        return _first_paragraph(cls)


def _subclasses(cls: type[Theory]) -> Iterator[type[Theory]]:
    for kind in cls.__subclasses__():
        yield kind
        yield from _subclasses(kind)


def _first_paragraph(of: Any) -> str:
    return " ".join(inspect.cleandoc(of.__doc__ or "").split("\n\n")[0].split())


def _specification(cls: type[Theory]) -> Specification:
    theory = cls()
    members = _members(cls)
    methods: dict[str, list[Callable[..., Any]]] = {}
    for _, member in members:
        for role in getattr(member, _ROLES, ()):
            methods.setdefault(role, []).append(member)

    def conjuncts(role: str) -> tuple[Conjunct, ...]:
        return tuple(_conjunct(theory, method) for method in methods.get(role, ()))

    lemmas = conjuncts("lemma")
    known = {conjunct.name: conjunct for conjunct in lemmas}
    goals = tuple(known.get(conjunct.name, conjunct) for conjunct in conjuncts("goal"))
    actions = tuple(_action(theory, method) for method in methods.get("action", ()))
    relations = tuple(member for _, member in members if isinstance(member, Relation))
    functions = tuple(member for _, member in members if isinstance(member, Function))
    specification = Specification(
        name=cls.__name__,
        sorts=_sorts(relations, functions, actions, [*lemmas, *goals]),
        relations=relations,
        functions=functions,
        derived=tuple(_derived(theory, member) for _, member in members if isinstance(member, derived)),
        axioms=conjuncts("axiom"),
        initial=conjuncts("initially"),
        actions=actions,
        lemmas=lemmas,
        goals=goals,
    )
    _validate(specification)
    return specification


def _members(cls: type[Theory]) -> list[tuple[str, Any]]:
    """Return the class attributes in order of first declaration. An override keeps the original position."""
    names = dict.fromkeys(
        name for kind in reversed(cls.__mro__) if issubclass(kind, Theory) for name in vars(kind)
    )
    return [(name, inspect.getattr_static(cls, name)) for name in names]


def _parameters(cls: type[Theory], method: Callable[..., Any]) -> tuple[Sort, ...]:
    where = f"{cls.__name__}.{method.__name__}"
    hints = type_hints(method)
    variables = []
    for name in list(signature_of(method).parameters)[1:]:
        kind = hints.get(name)
        if isinstance(kind, ForwardRef):
            raise ModelError(
                f"{where}: name '{kind.__forward_arg__}' is not defined. Declare sorts at module level."
            )
        if not (isinstance(kind, type) and issubclass(kind, Sort)):
            raise ModelError(f"{where}: parameter {name} needs a sort, as in {name}: Acceptor.")
        variables.append(kind(name))
    return tuple(variables)


def _name(method: Callable[..., Any]) -> str:
    return spaced(method.__name__).replace(" ", "-")


def _conjunct(theory: Theory, method: Callable[..., Any]) -> Conjunct:
    variables = _parameters(type(theory), method)
    formula = method(theory, *variables)
    if not isinstance(formula, Formula):
        raise ModelError(
            f"{type(theory).__name__}.{method.__name__} returned {formula!r}, but must return a formula."
        )
    closed = ForAll(variables, formula) if variables else formula
    return Conjunct(_name(method), closed, _first_paragraph(method))


def _action(theory: Theory, method: Callable[..., Any]) -> Action:
    parameters = _parameters(type(theory), method)
    step = method(theory, *parameters)
    if not isinstance(step, Step):
        raise ModelError(
            f"{type(theory).__name__}.{method.__name__} returned {step!r}, but an action must return a step, built "
            f"with when(...)."
        )
    return Action(_name(method), parameters, step, _first_paragraph(method))


def _derived(theory: Theory, member: derived) -> Derived:
    variables = _parameters(type(theory), member.method)
    return Derived(member.method.__name__, variables, member.method(theory, *variables))


def _sorts(
    relations: Iterable[Relation],
    functions: Iterable[Function[Any]],
    actions: Iterable[Action],
    conjuncts: Iterable[Conjunct],
) -> tuple[type[Sort], ...]:
    found: dict[type[Sort], None] = {}
    for relation in relations:
        found |= dict.fromkeys(relation.sorts)
    for function in functions:
        found |= dict.fromkeys((*function.sorts, function.to))
    for action in actions:
        found |= dict.fromkeys(type(variable) for variable in action.parameters)
    for conjunct in conjuncts:
        found |= dict.fromkeys(type(variable) for variable in conjunct.variables)
    return tuple(found)


def _validate(specification: Specification) -> None:
    """Raise ``ModelError`` for errors in a theory that would make its proof misleading."""
    for what, found in (
        ("an action", specification.actions),
        ("an @initially", specification.initial),
        ("a goal", specification.goals),
    ):
        if not found:
            raise ModelError(f"{specification.name} has no method declared as {what}.")
    own = {id(symbol) for symbol in (*specification.relations, *specification.functions)}
    for axiom in specification.axioms:
        for symbol in symbols(axiom.formula):
            if not symbol.is_fixed:
                raise ModelError(
                    f"{specification.name}: axiom {axiom.name} uses {symbol!r}, which can change; declare it with "
                    f"fixed=True, or make the axiom a lemma."
                )
    formulas = [
        c.formula
        for c in (*specification.axioms, *specification.initial, *specification.lemmas, *specification.goals)
    ]
    formulas += [action.step.guard for action in specification.actions]
    formulas += [edit.formula for action in specification.actions for edit in action.step.edits]
    for formula in formulas:
        for symbol in symbols(formula):
            if id(symbol) not in own:
                raise ModelError(
                    f"{specification.name}: {symbol!r} is used but is not an attribute of this theory."
                )


def symbols(formula: Formula) -> Iterator[Relation | Function[Any]]:
    """Yield the relations and functions that a formula uses, expanding derived relations."""

    def of_term(term: Sort) -> Iterator[Function[Any]]:
        if term.function is not None:
            yield term.function
        for argument in term.arguments:
            yield from of_term(argument)

    match formula:
        case Atom():
            yield formula.relation
            for argument in formula.arguments:
                yield from of_term(argument)
        case Defined() | Not() | ForAll() | Exists():
            yield from symbols(formula.body)
        case Equal() | Less():
            yield from of_term(formula.left)
            yield from of_term(formula.right)
        case And() | Or():
            for part in formula.parts:
                yield from symbols(part)
        case Implies():
            yield from symbols(formula.premise)
            yield from symbols(formula.conclusion)
        case Iff():
            yield from symbols(formula.left)
            yield from symbols(formula.right)
