"""Random choices for walks, reproducible on every machine and engine.

A walk depends only on its 64-bit *key*. Each step takes three draws: whether to inject a fault, which kind of fault,
and which step of that kind. A uniform choice among all steps would spend the fault budgets at once, because there are
many more ways to crash a node or lose a message than there are protocol steps.
"""

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from everyway.language.action import Action, Kind, is_fault
from everyway.language.faults import FAULTS

_RATE_RESOLUTION = 1 << 16
"""The resolution of the fault rate, and the largest ``count`` that ``random_index`` supports."""
_DRAWS_PER_STEP = 3
"""Random numbers drawn per step."""
ORDINARY = 0
_PLAIN_FAULT = 6
"""The number of the faults of plain transition systems."""
_NUMBERS = {Kind(kind.step): kind.walk_number for kind in FAULTS.values()}
_NUMBERS[Kind.DISCONNECT] = _PLAIN_FAULT  # a protocol has no such faults, so the number is free
KINDS = max(_PLAIN_FAULT, *_NUMBERS.values()) + 1
_STRIDE, _FIRST, _SECOND = 0x9E3779B97F4A7C15, 0xBF58476D1CE4E5B9, 0x94D049BB133111EB
_MASK_64 = (1 << 64) - 1


def key_stream(seed: int) -> Callable[[int], Any]:
    """Return a function that returns the keys of the next ``count`` walks.

    The keys are the raw output of a bit generator. NumPy keeps that stream stable across releases, unlike the output of
    ``Generator``.
    """
    stream = np.random.PCG64(seed)
    return lambda count: stream.random_raw(count)


def random_index(key: int, at: int, count: int) -> int:
    """Return a uniform random integer below ``count``: draw number ``at`` of the walk with this key.

    The key is the state of a SplitMix64 generator (Steele, Lea & Flood, "Fast splittable pseudorandom number
    generators", 2014), whose outputs can be computed in any order. Only the upper 48 bits of an output are used, so
    that the product with a 16-bit count fits in 64 bits.
    """
    mixed = key + (at + 1) * _STRIDE & _MASK_64
    mixed = (mixed ^ mixed >> 30) * _FIRST & _MASK_64
    mixed = (mixed ^ mixed >> 27) * _SECOND & _MASK_64
    mixed ^= mixed >> 31
    return (mixed >> 16) * count >> 48


def random_indices(walks: Any, at: Any, counts: Any) -> Any:
    """Vectorised ``random_index``, for arrays of keys, draw numbers and counts."""
    first, second, stride = np.uint64(_FIRST), np.uint64(_SECOND), np.uint64(_STRIDE)
    mixed = walks + (at.astype(np.uint64) + np.uint64(1)) * stride
    mixed = (mixed ^ (mixed >> np.uint64(30))) * first
    mixed = (mixed ^ (mixed >> np.uint64(27))) * second
    mixed ^= mixed >> np.uint64(31)
    return ((mixed >> np.uint64(16)) * counts.astype(np.uint64) >> np.uint64(48)).astype(np.int64)


def step_kind(action: Any) -> int:
    """Return the number of an action's kind of fault, or ``ORDINARY`` if it is not a fault."""
    if not is_fault(action):
        return ORDINARY
    if not isinstance(action, Action):
        return _PLAIN_FAULT
    return _NUMBERS[Kind.CRASH if action.crashed else action.kind]


def choose_step(key: int, step: int, kinds: Sequence[int], fault_rate: float) -> int:
    """Return the index in ``kinds`` of the step that a walk takes.

    Args:
        key: the walk's key.
        step: the number of the step in the walk, from 1.
        kinds: the ``step_kind`` of each enabled step. If none is ``ORDINARY``, a fault is chosen.
        fault_rate: the probability of choosing a fault when one is enabled.
    """
    faults = sorted({kind for kind in kinds if kind != ORDINARY})
    kind = ORDINARY
    threshold = round(fault_rate * _RATE_RESOLUTION) if ORDINARY in kinds else _RATE_RESOLUTION
    if faults and random_index(key, _DRAWS_PER_STEP * step, _RATE_RESOLUTION) < threshold:
        kind = faults[random_index(key, _DRAWS_PER_STEP * step + 1, len(faults))]
    places = [place for place, one in enumerate(kinds) if one == kind]
    return places[random_index(key, _DRAWS_PER_STEP * step + 2, len(places))]


def choose_steps(walks: Any, steps: Any, kinds: Any, begins: Any, ends: Any, fault_rate: float) -> Any:
    """Vectorised ``choose_step``: return an index into ``kinds`` for each walk.

    Args:
        walks: the key of each walk.
        steps: the number of each walk's step.
        kinds: the kinds of the enabled steps of all walks, contiguous for each walk.
        begins: the start of each walk's range in ``kinds``.
        ends: the end of each range, exclusive.
        fault_rate: the probability of choosing a fault when one is enabled.
    """
    if not kinds.any():
        return begins + random_indices(walks, _DRAWS_PER_STEP * steps + 2, ends - begins)
    owners = np.full(len(kinds), -1)
    sizes = ends - begins
    inside = np.repeat(begins - np.concatenate([[0], np.cumsum(sizes)[:-1]]), sizes) + np.arange(sizes.sum())
    owners[inside] = np.repeat(np.arange(len(walks)), sizes)
    groups = owners[inside] * KINDS + kinds[inside]
    counts = np.bincount(groups, minlength=len(walks) * KINDS)
    firsts = np.concatenate([[0], np.cumsum(counts)[:-1]])
    in_groups = inside[np.argsort(groups, kind="stable")]
    is_enabled = counts.reshape(-1, KINDS)[:, 1:] > 0
    enabled_kinds = is_enabled.sum(axis=1)
    draws = np.full(len(walks), _RATE_RESOLUTION)
    is_fault = (enabled_kinds > 0) & (
        random_indices(walks, _DRAWS_PER_STEP * steps, draws) < round(fault_rate * _RATE_RESOLUTION)
    )
    is_fault |= counts.reshape(-1, KINDS)[:, ORDINARY] == 0
    which = random_indices(walks, _DRAWS_PER_STEP * steps + 1, np.maximum(enabled_kinds, 1))
    kind = np.argmax(np.cumsum(is_enabled, axis=1) == which[:, None] + 1, axis=1) + 1
    group = np.arange(len(walks)) * KINDS + np.where(is_fault, kind, ORDINARY)
    return in_groups[firsts[group] + random_indices(walks, _DRAWS_PER_STEP * steps + 2, counts[group])]
