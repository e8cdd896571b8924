"""``everyway prove``: proves theorems for any number of nodes with z3."""

import inspect
from types import ModuleType
from typing import Annotated, Any

import typer

from everyway.cli.command import command
from everyway.cli.model_command import ModelCommand, options_of, warn_of_clashes
from everyway.cli.options import PROMISE_FLAGS, FormatOptions
from everyway.cli.target import find_target, split_target, target_in
from everyway.cli.terminal import console, print_json, say
from everyway.inspection.lazy_imports import resolved_variables
from everyway.inspection.loading import file_module, named_module
from everyway.language import Model, UsageError, did_you_mean
from everyway.proofs.catalogue import THEOREMS, theorem, theory_variant
from everyway.proofs.cli.induction import prove_by_induction
from everyway.proofs.cli.interrupts import announcing_interrupt
from everyway.proofs.cli.invariant import find_lemmas
from everyway.proofs.cli.options import ProofOptions
from everyway.proofs.language import Theory
from everyway.proofs.reports.picture import validate_suffix
from everyway.support.catalogue import library_name
from everyway.support.spelling import is_python_file, match_case
lazy from everyway.proofs.cli.protocol import prove_model


class ProveCommand(ModelCommand):
    """``everyway prove``, which delegates theorems that are not proved by induction to their own commands."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """If the theorem has its own command, run that with the remaining arguments, including ``--help``."""
        values = {
            place + 1 for place, word in enumerate(args) if word in ("--model", *PROMISE_FLAGS, "--hint")
        }
        name = next((word for place, word in enumerate(args) if word in THEOREMS and place not in values), "")
        other = THEOREMS[name].command if name else ""
        if other and not ctx.resilient_parsing:
            words = [word for place, word in enumerate(args) if place != args.index(name)]
            found = ctx.parent.command.get_command(ctx.parent, other)
            found.main(args=words, prog_name=f"everyway prove {name}", standalone_mode=True)
        return super().parse_args(ctx, args)

    def print_model_parameters(self, ctx: Any) -> None:
        """Print nothing, because a word such as ``paxos`` names a theory here."""


def _complete_variant(context: typer.Context, incomplete: str) -> list[str]:
    try:
        name = str(context.params.get("name"))
        kind = _find_theory(name, _module_of(name))[0]
        return [name for name in kind.variants() if name.startswith(incomplete)]
    except Exception:  # shell completion must never print an error
        return []


@command(
    "prove",
    cls=ProveCommand,
    more_words=True,
    examples=[
        "everyway prove my_model.py",
        "everyway prove --model raft -p election-safety --save-lemmas raft.json",
        "everyway prove",
        "everyway prove paxos",
        "everyway prove paxos --variant ignore-highest --diagram broken.svg",
        "everyway prove 2pc --find-invariant",
        "everyway prove path/to/my_theory.py:MyTheory --timeout 60",
    ],
    notes=[
        "A protocol's integer parameters range over all values, except those given as options, such as --terms 2.",
        "Exit codes: 0 proved, 1 violated (for a theory: not inductive), 2 bad input, 3 not proved, 130 "
        "interrupted by Ctrl-C.",
    ],
)
@announcing_interrupt()
def prove(
    *,
    context: typer.Context,
    name: Annotated[
        str | None,
        typer.Argument(
            help="A file with your protocol or theory (path/to/file.py[:Class]), or a theorem. Omit it to list those.",
            show_default=False,
            metavar="[FILE or THEOREM]",
        ),
    ] = None,
    variant: Annotated[
        str,
        typer.Option(
            "--variant",
            help="A named variant of the protocol or theory. Most contain a deliberate bug, so their proof fails.",
            autocompletion=_complete_variant,
        ),
    ] = "",
    options: ProofOptions,
) -> int:
    """Prove a protocol's promises or a theorem with z3, for any number of nodes, or show why the attempt fails."""
    if options.model:
        _validate_options(options)
        words = [*([] if name is None else [name]), *context.args]
        return _prove_model(context, find_target(options.model, variant), options.model, words, options)
    if name is None:
        if context.args or variant:
            raise UsageError("no theorem is named: put it first, as in `everyway prove paxos`.")
        _print_theorems(options)
        return 0
    if name.startswith("-"):
        raise UsageError(f"no theorem is named: put it before '{name}', as in `everyway prove paxos {name}`.")
    name = match_case(name, THEOREMS)
    module = _module_of(name)
    if (kind := _model_in(module, name, variant)) is not None:
        _validate_options(options)
        return _prove_model(context, kind, name, context.args, options)
    if options.property or options.hint or options.without or options.lemmas or options.save_lemmas:
        raise UsageError(
            f"-p, --hint, --without, --lemmas and --save-lemmas are for protocols, and {name} is a theory. "
            f"For a protocol of the library, write `everyway prove --model NAME`."
        )
    if options.param:
        raise UsageError(f"--param is for protocols, and {name} is a theory.")
    if context.args:
        word = context.args[0]
        known = options_of(context.command)
        raise UsageError(f"there is no option '{word}' for {name}.{did_you_mean(word, known)}")
    _validate_options(options)
    found, model = _find_theory(name, module)
    theory = theory_variant(found, variant, name)
    if options.find_invariant:
        return find_lemmas(theory, name, options)
    return prove_by_induction(theory, name, model, options)


def _validate_options(options: ProofOptions) -> None:
    if not options.timeout > 0:
        raise UsageError(f"--timeout must be more than 0 seconds, not {options.timeout:g}.")
    for path in options.diagram:
        validate_suffix(path)
    folder = options.save_queries
    if folder is not None and folder.exists() and not folder.is_dir():
        raise UsageError(f"--save-queries needs a folder, and {folder} is a file.")
    if not options.find_invariant and (options.literals is not None or options.with_lemmas):
        raise UsageError("--literals and --with-lemmas are for --find-invariant.")


def _prove_model(
    context: typer.Context, kind: type, name: str, words: list[str], options: ProofOptions
) -> int:
    warn_of_clashes(context, kind, options.param)
    return prove_model(kind, name, words, options, options_of(context.command))


def _module_of(name: str) -> ModuleType | None:
    """Import the module that an argument names; None for a theorem. Raises ``UsageError`` if it is neither."""
    if name in THEOREMS:
        return None
    place, kind = split_target(name)
    if library_name(name):
        raise UsageError(
            f"there is no theorem '{name}'. To prove the protocol, write `everyway prove --model {name}`."
        )
    if not is_python_file(place) and "." not in place and not kind:
        theorem(name)  # raises an error that suggests a known theorem
    return file_module(place) if is_python_file(place) else named_module(place)


def _model_in(module: ModuleType | None, name: str, variant: str) -> type | None:
    """Return the model that an argument names in its module; None if it names a theory."""
    place, kind = split_target(name)
    if module is None or not _is_about_a_model(module, kind):
        return None
    return target_in(module, place, kind, variant)


def _is_about_a_model(module: ModuleType, kind: str) -> bool:
    """Return whether the named class is a model or, without a name, whether the module has models but no theory."""
    classes = {name: one for name, one in resolved_variables(vars(module)).items() if inspect.isclass(one)}
    named = classes.get(match_case(kind, classes))
    own = [named] if named else [one for one in classes.values() if one.__module__ == module.__name__]
    return any(issubclass(one, Model) for one in own) and not any(issubclass(one, Theory) for one in own)


def _find_theory(name: str, module: ModuleType | None) -> tuple[Any, str]:
    """Return the theory that the argument names, and the name of the library's model of the same protocol.

    Raises ``UsageError`` if there is none.
    """
    if module is None:
        return THEOREMS[name].load(), THEOREMS[name].model
    place, kind = split_target(name)
    theories = {
        found.__name__: found
        for found in vars(module).values()
        if inspect.isclass(found) and issubclass(found, Theory) and found.__module__ == module.__name__
    }
    if kind:
        kind = match_case(kind, theories)
        if kind not in theories:
            known = ", ".join(theories) or "none"
            raise UsageError(f"{place} has no theory '{kind}'. It has: {known}.")
        return theories[kind], ""
    plain = [found for found in theories.values() if not found.variant]
    if len(plain) != 1:
        known = ", ".join(found.__name__ for found in plain) or "none"
        raise UsageError(
            f"{place} must have one theory (a subclass of everyway.proofs.language.Theory) if none is named, "
            f"as in {place}:MyTheory, or else a Protocol. It has: {known}."
        )
    return plain[0], ""


def _print_theorems(output: FormatOptions) -> None:
    """Print the list of theorems with their variants."""
    if output.json:
        values = [
            {"name": name, "kind": one.kind, "sentence": one.sentence, "variants": list(one.variants())}
            for name, one in THEOREMS.items()
        ]
        print_json(values, ascii_only=output.ascii)
        return
    out = console(ascii_only=output.ascii)
    column = max(len(name) for name in THEOREMS) + 2
    for name, one in THEOREMS.items():
        say(out, one.sentence, lead=name, lead_style="bold", column=column)
        if one.variants():
            variants = f"variants: {', '.join(one.variants())}"
            say(out, variants, "dim", column=column)
    out.print()
    say(out, "`everyway prove NAME` proves one. Add `--variant` to see how a bug makes it fail.", "dim")
    say(
        out,
        "`everyway prove my_model.py` proves your own protocol, and `--model NAME` one of the library.",
        "dim",
    )
