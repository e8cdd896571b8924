"""The command ``everyway mcp``: a Model Context Protocol server that lets an AI assistant check models.

Each tool call runs a command in a new process. An answer therefore reflects the current content of the model's file,
and a model that crashes or hangs does not affect the server. Every tool but ``learn`` answers with one JSON object.
"""

import functools
import inspect
import json
import sys
import tempfile
from collections.abc import Callable
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any

from everyway import __version__
from everyway.cli.child_process import CommandResult, run_command
from everyway.cli.command import command
from everyway.cli.manual import page
from everyway.cli.terminal import results
from everyway.explorer.control.interrupts import exit_on_signal
from everyway.language import UsageError
from everyway.reports.error_json import SCHEMA as ERROR_SCHEMA
from everyway.reports.error_json import error_as_json
from everyway.reports.exit_codes import INTERRUPTED, USAGE_ERROR
from everyway.support.quantity import parse_duration
from everyway.support.shell import install_command

MAX_SECONDS = 300
MAX_CHARACTERS = 20_000
_MAX_ERROR_CHARACTERS = 2_000


@command("mcp", examples=["everyway mcp"], notes=["It needs the package mcp: `pip install 'mcp>=2'`."])
def mcp() -> None:
    """Let an AI assistant check models: serve the Model Context Protocol over stdin and stdout.

    An MCP client starts this command itself. `everyway learn` shows how to configure one.
    """
    try:
        server_class = _server_class()
    except ImportError as error:
        raise UsageError(
            f"the package mcp is not installed, or too old: {install_command('mcp>=2')}."
        ) from error

    server = server_class(
        "everyway",
        version=__version__,
        instructions="Call the learn tool before you write a model.",
    )
    for tool in (learn, check, strength, conform, explain):
        server.tool(structured_output=False)(_flag_errors(tool))  # or each answer is sent twice
    # A thread of the server blocks on stdin, and Python would wait for it. Running commands end with this process,
    # except on Windows.
    if sys.platform != "win32":
        exit_on_signal(INTERRUPTED)
    with redirect_stdout(results()):
        server.run("stdio")


def _server_class() -> Any:
    """Return a server that also reports unknown tools and invalid arguments as error objects."""
    from mcp.server import MCPServer
    from mcp.server.mcpserver.exceptions import ToolError

    class Server(MCPServer[Any]):
        async def call_tool(self, name: str, *args: Any, **kwargs: Any) -> Any:
            try:
                return await super().call_tool(name, *args, **kwargs)
            except ToolError as error:
                return _error_result(_serialize(_rejection(name, error)))

    return Server


def _rejection(tool: str, error: Exception) -> dict[str, Any]:
    """Return the error object for a call that the MCP library could not complete."""
    from pydantic import ValidationError

    cause = error.__cause__
    if cause is None:
        return _error("usage", f"{error}.", "The request tools/list names the tools.")
    if not isinstance(cause, ValidationError):
        return _error("internal", f"{tool} failed: {type(cause).__name__}: {cause}", None)
    problems = {
        str(one["loc"][0]): "is missing" if one["type"] == "missing" else f"is invalid ({one['msg']})"
        for one in cause.errors()
    }
    text = "; ".join(f"the argument '{name}' {problem}" for name, problem in problems.items())
    return _error("usage", f"{tool}: {text}.", "The tool's input schema lists its arguments.")


def _error_result(text: str) -> Any:
    from mcp.types import CallToolResult, TextContent

    return CallToolResult(content=[TextContent(type="text", text=text)], is_error=True)


def _flag_errors(tool: Callable[..., Any]) -> Callable[..., Any]:
    """Set ``isError`` on a tool's error objects. An exception would do so too, but prefix the JSON with text."""

    @functools.wraps(tool)
    async def call(**arguments: Any) -> Any:
        text = await tool(**arguments) if inspect.iscoroutinefunction(tool) else tool(**arguments)
        if (_parse_object(text) or {}).get("schema") == ERROR_SCHEMA:
            return _error_result(text)
        return text

    return call


def learn(name: str = "") -> str:
    """Return the page that teaches how to write models, with three examples; or another page by its name."""
    try:
        return page(name)
    except UsageError as error:
        return _serialize(error_as_json(error, str(error)))


async def check(model: str, options: list[str] | None = None, seconds: float | str = 60) -> str:
    """Find out what breaks a model's promises; the answer is short JSON.

    Args:
        model: path/to/file.py or path/to/file.py:Class, the source of a model, or the name of one in the library.
        options: omit to search fault budgets automatically, or give those of one check: ["--crashes", "1"].
        seconds: the time limit, such as 90 or "2min"; the answer then reports what is known.
    """
    return await _answer("check", model, ["--brief", *(options or [])], seconds)


async def strength(model: str, options: list[str] | None = None, seconds: float | str = 60) -> str:
    """Mutation testing: find the bugs in a model that its promises would not detect. The arguments are as for check."""
    return await _answer("strength", model, ["--brief", *(options or [])], seconds)


async def conform(model: str, role: str, options: list[str] | None = None, seconds: float | str = 60) -> str:
    """Return, as JSON, the unit tests that an implementation must pass to behave like a node of a model.

    Args:
        model: as for check.
        role: the role to test, or a node.
        options: faults that may happen, as for check.
        seconds: as for check.
    """
    return await _answer("conform", model, ["--role", role, "--json", *(options or [])], seconds)


async def explain(
    model: str, logs: list[str], options: list[str] | None = None, seconds: float | str = 60
) -> str:
    """Check whether a real system's logs match a run of a model; the answer is JSON.

    Args:
        model: as for check.
        logs: files of JSON lines or OpenTelemetry spans; learn(name="logs") describes them.
        options: such as ["--node", "orders-7f9c=S1"].
        seconds: as for check.
    """
    return await _answer("explain", model, [*logs, "--json", *(options or [])], seconds)


async def _answer(name: str, model: str, options: list[str], time_limit: float | str) -> str:
    """Run a command, and return its result or an error object as JSON."""
    try:
        seconds = min(parse_duration(time_limit, "seconds"), MAX_SECONDS)
        if not seconds > 0:
            raise UsageError(f"seconds must be more than 0, not {time_limit}.")
    except UsageError as error:
        return _serialize(error_as_json(error, str(error)))
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        if "\n" in model:
            path = Path(folder) / "model.py"
            path.write_text(model, encoding="utf-8", errors="backslashreplace")
            model = str(path)
        try:
            result = await run_command([name, model, *options], seconds)
        except (OSError, ValueError) as error:  # an argument is too long, or contains a null character
            return _serialize(
                _error("usage", f"the command cannot be started: {error}.", "Check the arguments.")
            )
    return _serialize(_parse_object(result.stdout) or _failure(result, seconds))


def _parse_object(text: str) -> dict[str, Any] | None:
    """Return the JSON object that a text ends with. A model's subprocess may have printed lines before it."""
    try:
        value = json.loads(text[text.rfind("\n{") + 1 :])
    except ValueError:
        return None
    return value if isinstance(value, dict) else None


def _failure(result: CommandResult, seconds: float) -> dict[str, Any]:
    """Return the error object for a command that printed no JSON."""
    if result.timed_out:
        cure = f"Allow more seconds (at most {MAX_SECONDS}), or make the model smaller."
        return _error("timeout", f"no answer within {seconds:g} seconds.", cure)
    output = (result.stderr.strip() or result.stdout.strip())[-_MAX_ERROR_CHARACTERS:]
    if result.exit_code == USAGE_ERROR and output:
        return _error(
            "usage", output.removeprefix("error: "), "Call learn with name='commands' for the options."
        )
    return _error(
        "no-answer", f"the command exited with code {result.exit_code} and printed no JSON.", output or None
    )


def _error(code: str, message: str, cure: str | None) -> dict[str, Any]:
    return error_as_json(UsageError(""), "") | {"code": code, "message": message, "cure": cure}


def _serialize(answer: dict[str, Any]) -> str:
    """Return an answer as JSON of at most ``MAX_CHARACTERS``.

    A longer one is saved to a file, and its largest fields are omitted whole: a shortened list of tests or steps could
    be mistaken for the complete one.
    """
    text = _compact(answer)
    if len(text) <= MAX_CHARACTERS:
        return text
    with tempfile.NamedTemporaryFile(
        "w", encoding="utf-8", prefix="everyway-answer-", suffix=".json", delete=False
    ) as file:
        file.write(text)
    omitted: list[str] = []
    kept = {**answer, "truncated": {"omitted": omitted, "complete_answer": file.name}}
    for key in sorted(answer, key=lambda key: len(_compact(answer[key])), reverse=True):
        omitted.append(key)
        del kept[key]
        if len(text := _compact(kept)) <= MAX_CHARACTERS:
            break
    return text


def _compact(value: Any) -> str:
    """Return JSON without spaces. Lone surrogates, which UTF-8 cannot encode, become JSON escapes."""
    text = json.dumps(value, ensure_ascii=False, separators=(",", ":"))
    return text.encode("utf-8", "backslashreplace").decode()
