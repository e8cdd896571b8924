"""Which of the forty mistakes does `everyway check` find without bounds?"""

from __future__ import annotations

import time
from types import SimpleNamespace

from mistakes import MISTAKES

from everyway.explorer import time_limit
from everyway.explorer.frontier import climb
from everyway.explorer.frontier.frontier import frontier_of
from everyway.explorer.frontier.tasks import CheckTemplate, clear_cache

SECONDS = 60.0
"""How much CPU time a climb has."""


def stop_at_a_mistake(running: climb.Climb) -> None:
    """End a climb as soon as a promise is broken that should be kept."""
    if running.has_found_bug:
        raise KeyboardInterrupt


def main() -> None:
    """Climb each, and print what breaks and how long it took."""
    clock = SimpleNamespace(monotonic=time.process_time)  # so that other programs do not count
    climb.time = time_limit.time = clock  # type: ignore[assignment]
    found = 0
    for protocol, kinds in MISTAKES.items():
        for kind in kinds:
            running = climb.Climb(
                kind(), CheckTemplate(None, ()), within=SECONDS, on_progress=stop_at_a_mistake
            )
            running.run()
            breaks = frontier_of(running).mistakes
            clear_cache()
            found += bool(breaks)
            first = f"{breaks[0].verdict.property.name}: {breaks[0].combination}" if breaks else "not found"
            print(f"{protocol:12} {kind.__name__:24} {running.seconds:5.1f} s  {first}", flush=True)
    print(f"{found} of {sum(map(len, MISTAKES.values()))} found")


if __name__ == "__main__":
    main()
