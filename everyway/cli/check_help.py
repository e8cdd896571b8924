"""The short help of ``everyway check``. ``--help-all`` prints the generated one, with every option."""

from __future__ import annotations

import re
import textwrap
from typing import Any

import typer

from .model_command import ModelCommand
from .program import wants_all_help, with_help_all_as_help

_WIDTH = 78

SHORT_HELP = """\
Explore every run of a model, and show the shortest that breaks a promise.

  everyway check 2pc                find out which faults break it
  everyway check 2pc --crashes 1    one complete check, with these faults only
  everyway check 3pc --variant textbook --losses 1:abort --diagram run.svg

Usage: everyway check MODEL [OPTIONS]    MODEL: FILE.py, or see `everyway list`

Model (`everyway show MODEL` lists its promises, variants and parameters):
  -p, --promise NAME    Check only this promise (an invariant or a goal)
      --variant NAME    Use a variant; textbook is the one that is often taught

Faults (N is a number or `any`; N:NAME picks a node, role or message):
      --losses N        Messages that may be lost
      --duplicates N    Messages that may arrive twice
      --crashes N       Crashes, also between two sends
      --restarts N      Restarts of crashed nodes
      --partitions N    Splits of the network
      --premature N     Timeouts that may fire too early

Search:
      --within TIME     How long to look for faults that break it
      --quick           End when the table of faults is final
      --search bfs|dfs  Order of one check; name its faults too [default: bfs]
      --max-depth N     Longest run of one check; name its faults too
      --bound PART=N    Limit of a counter in one check, as client.attempt=4

Output:
      --diagram FILE    Save the run as a diagram (.svg, .png, .pdf, .mmd)
      --graph FILE      Save the state graph
      --report FILE     Save an HTML page to step through
      --json            Print JSON
  -v, --verbose         Show more details and statistics

More options, which --help-all explains:
{others}

Exit codes: 0 holds (or breaks only outside its design), 1 violated,
            2 bad input, 3 undecided, 130 interrupted"""


class CheckCommand(ModelCommand):
    """A command with a short and a full help."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse the arguments, which may include ``--help-all``."""
        return super().parse_args(ctx, with_help_all_as_help(ctx, args))

    def format_help(self, ctx: Any, formatter: Any) -> None:
        """Print the help that was asked for, followed by the model's parameters."""
        if wants_all_help(ctx):
            super().format_help(ctx, formatter)
        else:
            typer.echo(SHORT_HELP.format(others=self._other_options(ctx)))
            self.print_model_parameters(ctx)

    def _other_options(self, ctx: Any) -> str:
        """Return the names of the options that the short help does not explain, as indented lines."""
        explained = set(re.findall(r"[\w-]+", SHORT_HELP))
        flags = [flag for option in self.get_params(ctx) for flag in (*option.opts, *option.secondary_opts)]
        others = [flag for flag in flags if flag.startswith("-") and flag not in explained]
        return textwrap.indent(textwrap.fill(" ".join(others), _WIDTH, break_on_hyphens=False), "  ")
