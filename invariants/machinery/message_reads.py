"""Finds out which messages in flight the predicates of a check read."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial

from everyway.language.action import Action
from everyway.language.reads import MessageReads, Parts
from everyway.language.recording import Recorder
from everyway.language.system import System
from everyway.language.world import World
from everyway.support.errors import ModelError

from .property import Property, PropertyKind
from .state_constraint import boundary_atom


def messages_read(
    system: System,
    properties: Iterable[Property],
    worlds: Iterable[World],
    steps: Iterable[tuple[World, Action, World]] = (),
) -> MessageReads:
    """Return what the boundary, and some ``properties_to_evaluate``, read in some worlds and steps."""
    predicates = [prop for prop in (*properties, boundary_atom(system)) if prop is not None]
    return record_reads(predicates, worlds, steps).message_reads


def record_reads(
    predicates: Sequence[Property], worlds: Iterable[World], steps: Iterable[tuple[World, Action, World]]
) -> Recorder:
    """Evaluate some ``properties_to_evaluate`` in some worlds and steps, and return the recorder of their reads."""
    recorder = Recorder()
    of_steps = [prop for prop in predicates if prop.kind is PropertyKind.EVERY_STEP]
    of_states = [prop for prop in predicates if prop.kind is not PropertyKind.EVERY_STEP]
    for world in worlds:
        recorder.ask(partial(_evaluate, of_states), [Parts.of(world)])
    for before, action, after in steps if of_steps else ():
        _evaluate(of_steps, recorder.watch(0, before), action, recorder.watch(1, after))
    return recorder


def _evaluate(properties: Iterable[Property], *arguments: World | Action) -> None:
    for prop in properties:
        with suppress(ModelError):  # ``is_final`` need not be defined where a run goes on
            if prop.is_premise_met(*arguments) or prop.kind is PropertyKind.RECOVERABLE:
                prop.judge(*arguments)
