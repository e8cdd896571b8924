"""Runs and reports a proof by induction, as in ``everyway prove paxos``."""

from typing import cast

import typer

from everyway.cli.progress import spinner
from everyway.cli.terminal import console, print_json, results
from everyway.counterexamples.drawing.theme import ThemeName
from everyway.proofs.bridge.refinement_check import RefinementResult
from everyway.proofs.induction.prover import Outcome, Proof, prove
from everyway.proofs.language import Theory
from everyway.proofs.reports.proof_json import as_json
from everyway.proofs.solver import SolverLimits
from everyway.reports.exit_codes import exit_code_of
from everyway.support.catalogue import model as find_model

from .explored_models import check_bridges, exit_code, print_bridge_results, values
from .options import ProofOptions
from .proof_report import ProofPrinter


def prove_by_induction(theory: type[Theory], name: str, model: str, options: ProofOptions) -> int:
    """Prove a theory, print the result and return the exit code.

    Args:
        theory: what to prove.
        name: the theorem, as the user named it.
        model: the explored model of the same protocol, by name; empty if there is none.
        options: the options of the command.
    """
    with spinner("translating") as watch:
        proof = prove(
            theory.specification(), SolverLimits(options.timeout), queries=options.save_queries, watch=watch
        )
    out = console(ascii_only=options.ascii)
    explored: tuple[RefinementResult, ...] = ()
    if options.bridge and proof.outcome is Outcome.PROVED:
        explored = check_bridges(theory)
    if options.json:
        description = as_json(name, theory, proof)
        description |= {
            "exit_code": exit_code(description["exit_code"], explored),
            "bridges": values(explored),
        }
        print_json(description, ascii_only=options.ascii)
    else:
        explore = _how_to_explore(model, theory.variant)
        ProofPrinter(out).print(theory, proof, explore, verbose=options.verbose)
        print_bridge_results(explored, out)
    if options.diagram:
        _draw(theory, proof, options)
    return exit_code(exit_code_of(proof.outcome), explored)


def _draw(theory: type[Theory], proof: Proof, options: ProofOptions) -> None:
    """Save the picture of the first counterexample to induction."""
    from everyway.proofs.reports.picture import save

    drawn = next((one for one in proof.refuted if one.counterexample is not None), None)
    if drawn is None:
        typer.echo("nothing to draw: there is no counterexample to induction.", err=True)
        return
    for path in options.diagram:
        save(theory, proof, drawn, path, cast(ThemeName, options.theme))
        if not options.json:
            typer.echo(f"saved {path}: {drawn.name}", file=results())


def _how_to_explore(model: str, variant: str) -> str:
    """Return the command that checks the same protocol and variant as a model, or "" if there is none."""
    if not model:
        return ""
    same = variant if variant in find_model(model).variants() else ""
    if variant and not same:
        return ""
    return f"everyway check {model}" + (f" --variant {same}" if same else "")
