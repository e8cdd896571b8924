"""Runs a method of a service's object to its end, and reports where the real method would not be atomic."""

import asyncio
import dis
import inspect
from collections.abc import Callable
from typing import Any

from everyway.language import ModelError

from .runtime.event_loop import ControlledLoop
from .runtime.sandbox import Sandbox


class ServiceCall:
    """One call of a method, on an event loop whose timers fire at once.

    Args:
        fake: the service's object.
        method: the name of the method.
        sandbox: the sandbox, already entered.
    """

    def __init__(self, fake: Any, method: str, sandbox: Sandbox) -> None:
        self._fake, self._sandbox = fake, sandbox
        self._loop = ControlledLoop(sandbox)
        self.name = f"{type(fake).__name__}.{method}"
        self.begins_with_delay = False
        """Whether it slept for some time before it used the object. Only a timer can tell that from a slow network."""

    def run(self, call: Callable[[], Any]) -> Any:
        """Return the result of ``call()``, or of the coroutine that it returns."""
        loop = self._loop
        try:
            loop.open()
            result = call()
            return self._await(result) if inspect.iscoroutine(result) else result
        finally:
            if loop.tasks or loop.timers or not loop.is_idle:
                self._sandbox.assume(
                    "service-task-dropped",
                    f"{self.name} leaves a task or a timer behind, which a service never runs; make it a `process`",
                )
            loop.close()

    def _await(self, coroutine: Any) -> Any:
        loop = self._loop
        task = loop.create_task(coroutine)
        loop.run_callback()
        if not task.done() and len(loop.tasks) == 1 and _begins_with_sleep(coroutine, self._fake):
            if loop.is_idle and loop.timers:
                self.begins_with_delay = True
                loop.fire(loop.due()[0], at_once=True)
            if not loop.is_idle:
                loop.run_callback()
        if not task.done():
            self._finish(task)
        return task.result()

    def _finish(self, task: asyncio.Task[Any]) -> None:
        """Complete a method that is suspended where other calls could run."""
        loop = self._loop
        self._sandbox.assume(
            "service-not-atomic",
            f"{self.name} awaits in the middle of a call, but a service lets no other call run there; "
            f"remove the await, or make it a `process`",
        )
        loop.run()
        while not task.done() and loop.timers:
            loop.begin_step()
            loop.fire(loop.due()[0], at_once=False)
            loop.run()
        if not task.done():
            raise ModelError(
                "waits for something other than time, but a service answers at once.\n"
                "Code that calls other nodes must be a process(...)."
            )


def _begins_with_sleep(coroutine: Any, fake: Any) -> bool:
    """Return whether a method waits in ``asyncio.sleep``, and no line up to that one mentions ``self``."""
    frame, code = coroutine.cr_frame, coroutine.cr_code
    if getattr(coroutine.cr_await, "cr_code", None) is not asyncio.sleep.__code__ or not code.co_argcount:
        return False
    name = code.co_varnames[0]
    earlier = [one for one in dis.get_instructions(code) if (one.line_number or 0) <= frame.f_lineno]
    # One instruction may load two variables.
    operands = [one.argval if isinstance(one.argval, tuple) else (one.argval,) for one in earlier]
    return frame.f_locals.get(name) is fake and not any(name in names for names in operands)
