"""The public surface of the installed everyway: names, signatures, commands, flags, JSON keys and library models.

``generate.py`` stores it for each release. A surface maps each entry, such as ``api everyway.check(crashes)``,
to the facts that programs rely on.
"""

import contextlib
import enum
import importlib
import inspect
import io
import json
import os
import pkgutil
import re
import sys

MODULES = [
    "everyway",
    "everyway.testing",
    "everyway.code",
    "everyway.language",
    "everyway.invariants",
    "everyway.invariants.consistency",
    "everyway.invariants.atomic_commit",
    "everyway.counterexamples",
    "everyway.counterexamples.render",
    "everyway.counterexamples.replay",
    "everyway.counterexamples.terminal",
    "everyway.counterexamples.trace",
    "everyway.explorer",
    "everyway.proofs",
    "everyway.proofs.language",
    "everyway.proofs.bridge",
    "everyway.proofs.induction",
    "everyway.proofs.houdini",
    "everyway.json_report",
    "everyway.conforms",
    "everyway.invariants.quantified",
    "everyway.live",
]
COMMANDS = {
    "check": "check 2pc --participants 2 --crashes 1 --json",
    "plain check": "check gray-lamport --json --on 1 --max-work {work}",
    "simulate": "simulate 2pc --participants 2 --walks 5 --seed 1 --json",
}
LATE_KEYS = (
    ".promises[].broken_by[].faults.restarts",
    ".promises[].survives[].faults.partitions",
    ".strength.noticed",
)
"""Keys that the automatic search has only once it has done enough work."""
KEYED_BY_MODEL = (
    *("taken", "spent", "sent", "values", "parameters", "premises"),
    *("changes", "before", "after", "grown", "state", "fields"),
)
"""JSON objects whose keys come from the model, and so are not part of the surface."""


def literal(value):
    is_plain = isinstance(value, (type(None), bool, int, float, str))
    return repr(value) if is_plain else f"<{type(value).__name__}>"


def parameters(path, function):
    try:
        declared = inspect.signature(function).parameters.values()
    except (TypeError, ValueError):
        return
    for position, one in enumerate(declared):
        if one.kind is one.VAR_KEYWORD:  # **options: Unpack[SomeTypedDict]
            named = re.search(r"Unpack\[(\w+)\]", str(one.annotation))
            options = named and getattr(inspect.unwrap(function), "__globals__", {}).get(named[1])
            for name in getattr(options, "__annotations__", ()):
                yield f"{path}({name})", {"default": "?"}
        elif one.name not in ("self", "cls"):
            facts = {} if one.kind is one.KEYWORD_ONLY else {"position": position}
            is_required = one.default is one.empty and one.kind is not one.VAR_POSITIONAL
            facts["default"] = "required" if is_required else literal(one.default)
            yield f"{path}({one.name})", facts


def members(path, kind):
    for name in {*dir(kind), *getattr(kind, "__members__", ())}:
        owner = next((base for base in kind.__mro__ if name in vars(base)), kind)
        if not name.startswith("_") and owner.__module__.startswith("everyway"):
            yield f"{path}.{name}", {}
            if inspect.isroutine(value := getattr(kind, name, None)):
                yield from parameters(f"{path}.{name}", value)


def api():
    from everyway import models

    aliases = {"catalogue", "claims", "language"}
    names = aliases | {one.name for one in pkgutil.iter_modules(models.__path__)}
    library = [f"everyway.models.{name}" for name in sorted(names)]
    for name in MODULES + library:
        try:
            module = importlib.import_module(name)
        except ImportError:
            continue
        yield f"module {name}", {}
        defined = [
            key
            for key, value in vars(module).items()
            if not key.startswith("_")
            and (getattr(value, "__module__", None) == module.__name__ or type(value).__name__ == "Property")
        ]
        for key in getattr(module, "__all__", defined):
            value, path = getattr(module, key), f"api {name}.{key}"
            yield path, {}
            is_class = isinstance(value, type)
            if is_class and name in library and not hasattr(value, "promises"):
                continue  # nodes and messages count by name only
            if is_class and name not in library:
                yield from members(path, value)
            if inspect.isroutine(value) or (is_class and not issubclass(value, enum.Enum)):
                yield from parameters(path, value)


def run(words):
    """Return the standard output and the exit code of a command."""
    from everyway.cli import main

    out = io.StringIO()
    sys.argv = ["everyway", *words]
    try:
        with contextlib.redirect_stdout(out), contextlib.redirect_stderr(io.StringIO()):
            code = main()
    except SystemExit as stop:
        code = stop.code
    return out.getvalue(), int(code or 0)


def flags(words=()):
    """Yield the commands and flags that the help shows. For the program and ``check``, that is ``--help-all``."""
    full_help = run([*words, "--help-all"])[0] if words in ((), ("check",)) else ""
    text = re.sub(r"\x1b\[[\d;]*m", "", full_help or run([*words, "--help"])[0])
    for spellings in re.findall(r"(?m)^[│ *]{1,6}(--?[a-z][\w-]*(?:[ ,/]+--?[a-z][\w-]*)*)", text):
        for flag in re.findall(r"--?[\w-]+", spellings):
            yield " ".join(["flag", *words, flag]), {}
    for panel in re.split(r"(?m)^(?=╭|\S.*:$)", text) if len(words) < 2 else ():
        if panel.startswith(("╭", "Commands")) and not re.search(r"(?m)^[│ *]{1,6}--|^╭─ Arguments", panel):
            for name in re.findall(r"(?m)^(?:│ |  )([a-z][\w-]*)  ", panel):
                yield " ".join(["command", *words, name]), {}
                yield from flags((*words, name))


def add_json_keys(found, path, value):
    if isinstance(value, list):
        for item in value:
            add_json_keys(found, f"{path}[]", item)
    elif isinstance(value, dict) and not path.endswith(KEYED_BY_MODEL):
        for key, item in value.items():
            facts = found.setdefault(f"{path}.{key}", {})
            if item is not None:
                facts.setdefault("type", "number" if type(item) in (int, float) else type(item).__name__)
            if key == "schema":
                facts["value"] = item
            add_json_keys(found, f"{path}.{key}", item)


def library_models():
    from everyway.models.catalogue import PLACES, model

    for name in PLACES:
        kind = model(name)
        yield f"model {name}", {}
        yield from ((f"model {name}.variant {variant}", {}) for variant in kind.variants())
        yield from ((f"model {name}.promise {one.name}", {}) for one in kind().promises())
        for one in kind.parameters():
            yield f"model {name}.parameter {one.name}", {"default": literal(one.default)}


def surface():
    """Return the surface. It changes the environment and ``sys.argv``, so call it in a process of its own."""
    os.environ.update(COLUMNS="250", TERMINAL_WIDTH="250", NO_COLOR="1")
    found = dict([*api(), *flags(), *library_models()])
    for name, line in COMMANDS.items():
        for work in (3, 10, 30, 100):
            text, code = run(line.format(work=work).split())
            add_json_keys(found, f"json {name}: ", json.loads(text))
            found[f"exit {name}"] = {"code": code}
            if "{work}" not in line or all(f"json {name}: {key}" in found for key in LATE_KEYS):
                break
    return dict(sorted(found.items()))


def breaks(old, new):
    """Yield what ``old`` has and ``new`` lacks or has changed, and new required parameters."""
    for key, facts in old.items():
        if key not in new:
            yield f"gone {key}"
            continue
        for fact, then in facts.items():
            now = new[key].get(fact)
            is_optional_now = now == "?" or (then in ("required", "?") and now != "required")
            is_harmless = (fact == "default" and is_optional_now) or (fact == "type" and now is None)
            if now != then and not is_harmless:
                yield f"changed {key}: {fact} {then} -> {now}"
    for key, facts in new.items():
        if facts.get("default") == "required" and key not in old and key.partition("(")[0] in old:
            yield f"required {key}"


def json_breaks(old, new):
    """Return the keys that an ``old`` JSON report has and a ``new`` one lacks, or holds with another type."""
    old_keys, new_keys = {}, {}
    add_json_keys(old_keys, "", old)
    add_json_keys(new_keys, "", new)
    return list(breaks(old_keys, new_keys))


if __name__ == "__main__":
    entries = [f"{json.dumps(key)}: {json.dumps(facts)}" for key, facts in surface().items()]
    print("{", ",\n".join(entries), "}", sep="\n")
