"""Random protocols whose bug, if they have one, appears only above the sizes that are checked before a proof.

    python tests/proofs/random_protocols.py COUNT [SEED]

A desk admits three guests, and more if a random condition holds. A check with four guests says whether it does. The
prover must not prove such a protocol, nor one whose condition raises there. Its audit must accept every
translation.
"""

import random
import sys
import tempfile
from collections import Counter
from pathlib import Path

from random_programs import HEADER, expand

from everyway import ModelError, Outcome, check
from everyway.inspection.loading import file_module
from everyway.proofs.protocols.audit.campaign import Campaign, Uncompared, UnforeseenError
from everyway.proofs.protocols.prover import Settings, read
from everyway.proofs.protocols.trusted.faults import Coverage
from everyway.proofs.protocols.trusted.induction import Induction
from everyway.proofs.protocols.trusted.paths import Refusal

MODEL = """
from attrs import frozen
from everyway import *

class Book(Message):
    pass

@frozen
class Guest(Node):
    has_asked: bool = durable(False)

    @choice
    def ask(self):
        if not self.has_asked:
            return self.become(has_asked=True).send("desk", Book())

def admits(a, b, me, nodes, numbers, log, table):
    return CONDITION

@frozen
class Desk(Node):
    taken: int = durable(0)
    seated: frozenset = durable(frozenset())
    numbers: frozenset = durable(frozenset())
    log: tuple = durable(())
    table: Map = durable(Map(default=0))

    @on(Book)
    def book(self, _, guest):
        if self.taken < 3 or admits(self.taken, 1, guest, self.seated, self.numbers, self.log, self.table):
            return self.become(
                taken=self.taken + 1,
                seated=self.seated | {guest},
                numbers=self.numbers | {self.taken},
                log=(*self.log, self.taken % 2),
                table=self.table.put(self.taken, 1),
            )

@always
def not_overbooked(world):
    return world["desk"].taken <= 3

@frozen
class Venue(Protocol):
    guests: int = parameter(2, at_least=1)

    def nodes(self):
        return {"desk": Desk()} | {f"n{k + 8}": Guest() for k in range(self.guests)}

    def promises(self):
        return [not_overbooked]
"""
CONDITIONS = ["$b", "$b and $b", "$i > $i + 1", "$b and a < 3", "len($t) < 0 or len($s) < 0"]
CONDITIONS += ["$b or $b", "not $b", "$i <= $i", "$b != $b", "len($t) > $i", "$i in $s or $m[$i]"]
"""The fourth and the fifth are false unless they raise, so that some protocols are correct."""


def load(condition, path):
    path.write_text(HEADER + MODEL.replace("CONDITION", condition))
    return file_module(str(path))


def is_wrong(module):
    try:
        report = check(module.Venue(guests=4), deadlock=False)
    except ModelError:
        return True
    return report.verdicts[0].outcome is Outcome.VIOLATED


def answer(module):
    """Return the prover's answer without a search for lemmas, which no verdict depends on. Raises ``Mismatch``."""
    protocol, promise = module.Venue(), module.not_overbooked
    try:
        translation = read(protocol, [promise], Coverage.of(protocol, promise.name), Settings())
    except Refusal:
        return "refused"
    goals = translation.system.goals
    induction = Induction(translation.system, translation.solver, lambda *_: None, 0.1)
    is_inductive = induction.failure({goal: [] for goal in goals}) is None
    try:
        Campaign(translation, promise, goals, lambda _: None).run()
    except Uncompared, UnforeseenError:
        return "withheld"
    return "proved" if is_inductive else "not proved"


def results(count, seed, folder):
    """Yield the condition of each random protocol, whether that is wrong, and the prover's answer."""
    chance = random.Random(seed)
    for number in range(count):
        condition = expand(CONDITIONS[number % len(CONDITIONS)], chance, 1)
        module = load(condition, folder / f"random_protocol_{seed}_{number}.py")
        yield condition, is_wrong(module), answer(module)


if __name__ == "__main__":
    totals = Counter()
    with tempfile.TemporaryDirectory() as name:
        for text, has_bug, found in results(int(sys.argv[1]), int([*sys.argv, 0][2]), Path(name)):
            totals["wrong" if has_bug else "correct", found] += 1
            print("wrong  " if has_bug else "correct", found, text, sep="\t", flush=True)
    print(dict(totals))
    sys.exit(totals["wrong", "proved"] > 0)
