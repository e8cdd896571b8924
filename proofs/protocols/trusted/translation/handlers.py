"""Calls a handler. Where ``language.semantics.behaviour`` would reject its result, the path ends with an exception."""

import inspect
from collections.abc import Callable, Iterable, Mapping

from everyway.language import LATER, Step
from everyway.language.handler import Handler, Occasion
from everyway.proofs.protocols.trusted.interpreter.interpreter import Interpreter
from everyway.proofs.protocols.trusted.paths import Infeasible
from everyway.proofs.protocols.trusted.values import Bag, Record, Value, expect, kind_of

from .nodes import Nodes

_NO_STEP = "an error for a result that is no step"


class Handlers:
    """Calls handlers."""

    def __init__(self, interpreter: Interpreter, nodes: Nodes) -> None:
        self._paths, self._interpreter, self._nodes = interpreter.paths, interpreter, nodes

    def step(self, node: Record, handler: Handler, arguments: tuple[Value, ...]) -> Record | None:
        """Return each ``Step`` that a handler returns, on one path each, or None if it returns none."""
        self._paths.point_to(inspect.getattr_static(node.cls, handler.name))
        result = self._interpreter.call_method(node, handler.name, *arguments[: handler.arguments])
        if result is None:
            return None
        if result is LATER:
            if handler.trigger.occasion is Occasion.DELIVERY:  # the message stays, and nothing happens
                raise Infeasible
            self._paths.fail(_NO_STEP)
        if kind_of(result) is not Step:
            alternatives = self._alternatives(result)
            if not self._interpreter.comparisons.truth(alternatives):
                return None
            result = self._paths.pick(alternatives.generators)
        step = self._checked(result, node, handler)
        if handler.trigger.awaiting is not None:
            self._paths.remember(lambda: self._paths.explore(self._locate_awaited, node, handler))
        return step

    def _alternatives(self, result: Value) -> Bag:
        kind = kind_of(result)
        if kind is not None and (not issubclass(kind, Iterable) or issubclass(kind, (str, Mapping))):
            self._paths.fail(_NO_STEP)
        steps = self._interpreter.bags.members(result)
        known = [source.value for source in steps.generators if kind_of(source.value) is Step]
        has_no_weight = {step.fields["weight"] is None for step in known}
        if len(has_no_weight) > 1:  # either all steps have a weight, or none
            self._paths.may_raise()
        return steps

    def _checked(self, result: Value, node: Record, handler: Handler) -> Record:
        is_step = kind_of(result) is Step
        state = expect(Record, result).fields["state"] if is_step else result
        if kind_of(state) is None:
            self._paths.refuse(
                f"the result of {handler.full_name}, which is {self._paths.why('no step', state)}"
            )
        if not is_step or kind_of(state) is not node.cls:
            self._paths.fail(_NO_STEP)
        return expect(Record, result)

    def _locate_awaited(self, node: Record, handler: Handler) -> None:
        """Evaluate a timeout's ``awaiting`` for its exceptions. The result only delays the timeout."""
        interpreter, awaiting = self._interpreter, handler.trigger.awaiting
        if isinstance(awaiting, str):
            awaited = interpreter.objects.attribute(node, awaiting)
        else:
            awaited = interpreter.call(interpreter.objects.lift(awaiting), node)
        if kind_of(awaited) is Callable:
            awaited = interpreter.call(awaited)
        if awaited is None:
            return
        kind = kind_of(awaited)
        if kind is None or not issubclass(kind, str):
            awaited = self._paths.pick(interpreter.bags.members(awaited).generators)
        self._nodes.locate(awaited)
