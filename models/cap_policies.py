"""Enumerates the policies of the CAP register and checks which are both consistent and available.

By Gilbert & Lynch (2002) none is if partitions can occur, while some are on a connected network.
"""

import itertools
from collections.abc import Callable
from typing import Any

from attrs import evolve

from everyway.invariants import Property
from everyway.language import Faults, ModelError, at_most
from everyway.models.cap_register import (
    Acknowledged,
    Cap,
    OnTimeout,
    Policy,
    ReadFrom,
    available,
    linearizable,
)


def policies() -> list[Policy]:
    """Return all 36 policies."""
    return [Policy(*parts) for parts in itertools.product(Acknowledged, ReadFrom, OnTimeout)]


PARTITION = Faults(partitions=at_most(1), heals=at_most(0))
"""One permanent partition, which may start at any moment."""


def what_gives(
    check: Callable[..., Any],
    faults: Faults | None = None,
    register: Cap | None = None,
) -> dict[Policy, Property | None]:
    """Return for each policy a property that it violates, or None if it is both consistent and available.

    By Gilbert & Lynch every policy violates one under ``PARTITION``. Pass ``everyway.check`` as ``check``.
    """

    def breaks(policy: Policy, promise: Property, reads: int) -> bool:
        model = evolve(
            register or Cap(), reads=reads, write=policy.write, read=policy.read, on_timeout=policy.on_timeout
        )
        report = check(model, promise, faults=faults, stop_when_decided=True)
        if report.outcome.value == "unknown":
            raise ModelError(f"{model}: {promise} was not decided.")
        return bool(report.outcome.value == "violated")

    def broken_by(policy: Policy) -> Property | None:
        # Try one read first, which takes fewer states. Reads are optional, so its violations also exist with
        # two.
        tries = [(linearizable, 1), (available, 1), (linearizable, 2), (available, 2)]
        return next((promise for promise, reads in tries if breaks(policy, promise, reads)), None)

    return {policy: broken_by(policy) for policy in policies()}
