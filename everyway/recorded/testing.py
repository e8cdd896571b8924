"""The assertion that logs match a model. Import it from ``everyway.testing``."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from everyway.explorer.control.interrupts import stops_test_run
from everyway.explorer.resolvers.keywords import recording_keywords
from everyway.explorer.resolvers.targets import resolve_model
from everyway.language import EverywayError, Protocol, UsageError
from everyway.support.quantity import Duration, parse_duration
from everyway.testing import CounterexampleFound

from .trace_validation import LogReport, explain_logs


@stops_test_run
@recording_keywords
def assert_explained(
    protocol: Protocol | type[Protocol] | str,
    *logs: Path | str,
    names: Mapping[str, str] | None = None,
    max_seconds: Duration = 60.0,
    fields: Mapping[str, str] | None = None,
    **parameters: Any,
) -> LogReport:
    """Assert that some run of a protocol matches the logs of a real system, and return the result.

    Args:
        protocol: the protocol, or its class or name.
        logs: files or folders; ``docs/applications/logs.md`` describes their formats.
        names: maps names in the logs to node names, where they differ.
        max_seconds: the time limit.
        fields: maps keys, such as ``event``, to their paths in the records, as ``--field`` does.
        parameters: ``variant`` and the parameters, with a class or a name.

    Raises:
        CounterexampleFound: if no run matches the logs, or time ran out.
        EverywayError: if the model or a log is invalid.
    """
    __tracebackhide__ = True
    try:
        account = explain_logs(
            resolve_model(protocol, parameters, ())[0],
            logs,
            names=names,
            fields=fields,
            max_seconds=parse_duration(max_seconds, "max_seconds"),
        )
    except EverywayError as error:
        raise error.with_traceback(None)  # noqa: B904
    if account.reader.unreadable:
        raise UsageError(f"{account.reader.unreadable[0]}. See `everyway learn logs`.".replace("?. ", "? "))
    if account.obstacle is not None:
        trace = account.trace()
        raise CounterexampleFound(f"{trace.sentence}: {account.obstacle.line.text}", trace)
    return account
