"""The report of a check as JSON; ``docs/reference/json.md`` describes every field."""

from everyway.reports.check_json import as_json, exit_code, trace_as_json

__all__ = ["as_json", "exit_code", "trace_as_json"]
