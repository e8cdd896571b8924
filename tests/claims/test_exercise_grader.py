"""Each exercise has a solution, and the grader rejects typical wrong answers."""

import textwrap
from pathlib import Path

import pytest

from everyway.claims.exercise_grader import GAP, exercise, exercises, judge
from everyway.language import UsageError

SOLUTIONS = {
    "two-generals": 'return self.become(attacks=True).send("B", Attack()).send("B", Attack())',
    "retry": """
        if request.order in self.bill:
            return self.send(sender, Charged(request.order))
        return self.become(bill=(*self.bill, request.order)).send(sender, Charged(request.order))
    """,
    "lost-update": """
        if now.read[worker] != now.visits:
            now.read[worker] = None
            return
        now.visits += 1
    """,
    "lock-order": "return sorted([source, target])",
    "outbox": 'return self.send("warehouse", Ship())',
    "quorum": """
        if len(answers) < 2:
            return self.become(answers=answers)
        return self.become(answers=answers, result=max(answers))
    """,
    "two-phase-commit": """
        if isinstance(vote, No):
            return self.decide(Abort())
        yes = self.yes | {sender}
        return self.decide(Commit()) if len(yes) == len(DATABASES) else self.become(yes=yes)
    """,
    "lease": """
        if request.lease >= max(self.log, default=0):
            return self.become(log=(*self.log, request.lease))
    """,
    "mutex": "may_enter = not now.note[other] or now.turn == me",
    "paxos-value": "return max(accepted)[1] if accepted else wish",
    "raft-vote": """
        if request.term > self.term:
            return self.become(term=request.term, voted_for=candidate).send(candidate, Vote(request.term))
        if request.term == self.term and self.voted_for in (None, candidate):
            return self.become(voted_for=candidate).send(candidate, Vote(request.term))
    """,
    "raft-commit": "return copies >= 2 and log[-1] == term",
}

WRONG = {
    "two-generals": [
        "return self.become(attacks=True)",
        'return self.send("B", Attack())',
        "return None",
        'return self.become(attacks=True).send("A", Attack()).send("B", Attack())',
        'return self.send("A", Attack()).send("B", Attack())',
    ],
    "retry": [
        "return None if request.order in self.bill else self.become(bill=(*self.bill, request.order)).send(sender, "
        "Charged(request.order))",
        "return self.send(sender, Charged(request.order))",
        "return self.send(sender, Charged(request.order)) if self.bill else self.become(bill=(request.order,)).send("
        "sender, Charged(request.order))",
        "return self.stay()",
        "return self.send(sender, Charged(request.order)) if self.bill[-1:] == (request.order,) else self.become(bill=("
        "*self.bill, request.order))",
    ],
    "lost-update": [
        """
        if now.read[worker] != now.visits:
            return
        now.visits += 1
        """,
        "now.visits = max(now.visits, now.read[worker] + 1)",
        """
        if now.read[worker] == now.visits:
            now.visits += 1
        """,
        """
        if now.read[worker] != now.visits:
            now.read[worker] = now.visits
        now.visits = now.read[worker]
        """,
        """
        now.read[worker] = None
        return
        """,
    ],
    "lock-order": [
        "return (target, source)",
        "return (source,)",
        "return (min(source, target),)",
        "return (source, target, source)",
        "return ()",
    ],
    "outbox": [
        "return None",
        'return self.become(note=False).send("warehouse", Ship()).sending_first()',
        "return self.become(note=False)",
        'return self.send("shop", Ship())',
        'return self.send("warehouse", Shipped())',
    ],
    "quorum": [
        "return self.become(answers=answers, result=max(answers) if len(answers) == 3 else None)",
        "return self.become(answers=answers, result=answers[-1] if len(answers) == 2 else None)",
        "return self.become(answers=answers, result=answers[0] if len(answers) == 2 else None)",
        "return self.become(answers=answers, result=min(answers) if len(answers) == 2 else None)",
        "return self.become(answers=answers, result=1 if answers.count(1) == 2 else None)",
    ],
    "two-phase-commit": [
        "return self.decide(Abort())",
        "return self.decide(Abort() if isinstance(vote, No) else Commit())",
        """
        yes = self.yes | {sender}
        return self.decide(Commit()) if len(yes) == len(DATABASES) else self.become(yes=yes)
        """,
        """
        yes = self.yes | {sender} if isinstance(vote, Yes) else self.yes
        return self.decide(Commit()) if len(yes) == len(DATABASES) else self.become(yes=yes)
        """,
        """
        yes = self.yes | {sender}
        if isinstance(vote, No):
            return self.decide(Abort())
        return self.decide(Commit()) if len(yes) >= 2 else self.become(yes=yes)
        """,
        """
        if isinstance(vote, No):
            return self.decide(Abort())
        yes = self.yes | {f"{len(self.yes)}"}
        return self.decide(Commit()) if len(yes) == len(DATABASES) else self.become(yes=yes)
        """,
    ],
    "lease": [
        "return self.become(log=(*self.log, request.lease)) if request.lease > max(self.log, default=0) else None",
        "return None",
        "return self.become(log=(*self.log, request.lease)) if request.lease == 1 else None",
        "return self.become(log=tuple(sorted((*self.log, request.lease), reverse=True)))",
        "return self.become(log=(*self.log, request.lease)) if len(self.log) < 3 else None",
    ],
    "mutex": [
        "may_enter = True",
        "may_enter = now.turn == me",
        "may_enter = now.turn == other or not now.note[other]",
        "may_enter = not now.note[other] and now.turn == me",
        'may_enter = now.place[other] != "inside" and now.turn == other',
    ],
    "paxos-value": [
        "return accepted[0][1] if accepted else wish",
        "return min(accepted)[1] if accepted else wish",
        "return accepted[0][1] if len(accepted) == 2 else wish",
        "return max(accepted)[1] if accepted else None",
        'return "red"',
    ],
    "raft-vote": [
        "return self.send(candidate, Vote(request.term)) if request.term >= self.term else None",
        """
        if request.term >= self.term:
            return self.become(term=request.term).send(candidate, Vote(request.term))
        """,
        """
        if self.voted_for is None:
            return self.become(term=request.term, voted_for=candidate).send(candidate, Vote(request.term))
        """,
        """
        if request.term > self.term:
            return self.send(candidate, Vote(request.term))
        """,
        """
        if request.term >= self.term:
            return self.become(term=request.term, voted_for=candidate).send(candidate, Vote(request.term))
        """,
        "return None",
    ],
    "raft-commit": [
        "return copies >= 2 and log[-1] >= term - 2",
        "return log[-1] == term",
        "return copies == 3",
        "return copies >= 2 and log == (term,)",
        "return copies >= 2 and log[0] == term",
    ],
}


def written(name: str, answer: str, folder: Path) -> Path:
    """Write an exercise with an answer in its gap."""
    asked = exercise(name)
    (gap,) = (line for line in asked.text.splitlines() if GAP in line)
    indent = gap[: len(gap) - len(gap.lstrip())]
    path = (
        folder / f"{len(list(folder.iterdir()))}" / asked.file
    )  # Python treats files with equal mtimes as unchanged
    path.parent.mkdir()
    path.write_text(asked.text.replace(gap, textwrap.indent(textwrap.dedent(answer).strip("\n"), indent)))
    return path


def test_every_exercise_has_a_solution_and_five_wrong_answers() -> None:
    assert list(exercises()) == list(SOLUTIONS) == list(WRONG)
    assert all(len(answers) >= 5 for answers in WRONG.values())


def given(name: str) -> str:
    """Return the initial content of the gap."""
    return next(line for line in exercise(name).text.splitlines() if GAP in line)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("name", SOLUTIONS)
def test_the_initial_answer_fails_and_the_solution_passes(name: str, tmp_path: Path) -> None:
    judged = judge(exercise(name), written(name, given(name), tmp_path))
    assert not judged.is_solved
    assert judged.hint
    assert judge(exercise(name), written(name, SOLUTIONS[name], tmp_path)).is_solved


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("name", WRONG)
def test_wrong_answers_are_caught_with_a_hint(name: str, tmp_path: Path) -> None:
    for answer in WRONG[name]:
        judged = judge(exercise(name), written(name, answer, tmp_path))
        assert not judged.is_solved, answer
        assert judged.hint, answer


def test_changes_outside_the_gap_are_refused(tmp_path: Path) -> None:
    path = written("retry", SOLUTIONS["retry"], tmp_path)
    path.write_text(path.read_text().replace("== len(world", "<= len(world"))
    with pytest.raises(UsageError, match="nothing_is_charged_twice was changed"):
        judge(exercise("retry"), path)


def test_reworded_docstrings_do_not_affect_the_grade(tmp_path: Path) -> None:
    path = written("retry", SOLUTIONS["retry"], tmp_path)
    reworded = path.read_text().replace('    """', '    """In other words: ')
    assert reworded != path.read_text()
    path.write_text(reworded)
    assert judge(exercise("retry"), path).is_solved
