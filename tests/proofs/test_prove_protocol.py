"""``everyway prove`` for a protocol: the three answers, hints, saved lemmas and bad input."""

import json
import signal
from contextlib import suppress

import pytest
import z3

from everyway.cli.target import find_target
from everyway.proofs.api import prove_protocol
from everyway.proofs.cli.protocol import proof_suggestion
from everyway.proofs.protocols import prover
from everyway.proofs.protocols.trusted import smt
from everyway.proofs.solver import Answer

MODEL = """
from attrs import frozen
from everyway import *

class Ping(Message):
    pass

@frozen
class Client(Node):
    is_done: bool = durable(False)

    @choice
    def ping(self):
        if not self.is_done:
            return self.become(is_done=True).send("server", Ping())

@frozen
class Server(Node):
    heard: frozenset = durable(frozenset())

    @on(Ping)
    def hear(self, _, client):
        return self.become(heard=self.heard | {client})

@always
def honest(world):
    return all(world[name].is_done for name in world["server"].heard)

@always
def senders_are_done(world):
    return all(world[one.sender].is_done for one in world.in_flight(Ping))

@always
def pings_go_back(world):
    return all(any(sent.to == name for sent in world.in_flight(Ping)) for name in world["server"].heard)

@always
def pings_were_sent(world):
    return all(any(sent.sender == name for sent in world.in_flight(Ping)) for name in world["server"].heard)

@always
def deaf(world):
    return not world["server"].heard

@frozen
class Pings(Protocol):
    may_be_unused = ("senders_are_done", "pings_go_back", "pings_were_sent", "deaf")
    clients: int = parameter(1, at_least=1)

    def nodes(self):
        return {"server": Server()} | {f"c{k}": Client() for k in range(self.clients)}

    def promises(self):
        return [honest]
"""


def squeezed(words):
    return " ".join(words.split())


@pytest.fixture
def model(tmp_path):
    def write(old="", new=""):
        path = tmp_path / "pings.py"
        path.write_text(MODEL.replace(old, new))
        return path

    return write


def test_a_proof_states_its_theorem_and_is_repeated_without_a_search(everyway, model, tmp_path, monkeypatch):
    lemmas, queries = tmp_path / "lemmas.json", tmp_path / "queries"
    result = everyway("prove", model(), "--save-lemmas", lemmas, "--save-queries", queries)
    assert result.exit_code == 0
    assert max(map(len, result.stdout.splitlines())) <= 80
    for words in (
        "honest proved for clients ≥ 1, with 1 lemma",
        "for clients ≥ 1 under any number of losses, duplicates, crashes, restarts",
        "not for wipes",
        "for each Client c1: if Ping() from c1 to server was sent, then c1.is_done",
    ):
        assert words in squeezed(result.stdout)
    solver = z3.Solver()
    solver.from_file(str(min(queries.iterdir())))
    assert solver.check() == z3.unsat
    monkeypatch.setattr(prover, "STAGES", ())
    (promise,) = json.loads(everyway("prove", model(), "--lemmas", lemmas, "--json").stdout)["promises"]
    assert (promise["outcome"], promise["from_saved_lemmas"]) == ("proved", True)
    assert everyway("prove", model("durable(False)", "volatile(False)"), "--lemmas", lemmas).exit_code == 1


@pytest.mark.usefixtures("short_walks", "without_growth_hint")
def test_saved_lemmas_that_do_not_suffice_are_reported(everyway, model, tmp_path):
    lemmas = tmp_path / "lemmas.json"
    everyway("prove", model(), "--save-lemmas", lemmas)
    result = everyway("prove", model("is_done", "has_sent"), "--lemmas", lemmas)
    assert result.exit_code == 0
    assert "did not suffice" in result.stderr


@pytest.mark.slow
@pytest.mark.usefixtures("short_walks")
def test_a_violation_names_its_faults_which_can_be_assumed_away(everyway, model):
    path = model("durable(False)", "volatile(False)")
    result = everyway("prove", path)
    assert result.exit_code == 1
    assert "violated with 1 crash" in result.stdout
    result = everyway("prove", path, "--without", "crashes", "--clients", "2")
    assert result.exit_code == 0
    assert "for clients = 2" in squeezed(result.stdout)
    assert "not for crashes (assumed away)" in squeezed(result.stdout)


@pytest.mark.slow
def test_a_refusal_shows_the_line(everyway, model):
    result = everyway("prove", model("{client}", "{client if hash(1) else None}"))
    assert result.exit_code == 3
    assert "The prover cannot read a call of hash (pings.py, line 23)." in squeezed(result.stdout)


@pytest.mark.slow
@pytest.mark.usefixtures("short_walks", "without_growth_hint")
def test_a_hint_replaces_the_search_and_a_false_one_is_refuted(everyway, model, monkeypatch, tmp_path):
    monkeypatch.setattr("everyway.proofs.api._MORE_STATES", 2_000)
    monkeypatch.setattr(prover.LemmaSearch, "_excluding", lambda *_: None)
    result = everyway("prove", model(), "--diagram", tmp_path / "step.svg")
    assert result.exit_code == 3
    assert all(words in (tmp_path / "step.svg").read_text() for words in ("Server.hear", "server.heard"))
    assert "Server.hear breaks it from this state, which may be unreachable" in squeezed(result.stdout)
    assert everyway("prove", model(), "--hint", "senders-are-done").exit_code == 0
    result = everyway("prove", model(), "--hint", "deaf")
    assert result.exit_code == 3
    assert "The hint 'deaf' is violated without faults." in result.stdout


@pytest.mark.slow
@pytest.mark.usefixtures("short_walks", "without_growth_hint")
def test_small_checks_read_a_hint_with_all_messages_that_were_sent(everyway, model, monkeypatch):
    monkeypatch.setattr("everyway.proofs.api._MORE_STATES", 2_000)
    monkeypatch.setattr(prover, "STAGES", ())
    monkeypatch.setattr("everyway.proofs.api._AFTER_A_SUSPICIOUS_STEP", ())
    result = everyway("prove", model(), "--hint", "pings-were-sent", "--hint", "pings-go-back")
    assert result.exit_code == 3
    assert "The hint 'pings go back' is violated without faults." in squeezed(result.stdout)
    assert "The hint is false." in result.stdout


def test_a_value_that_never_changed_is_listed_once(everyway, model):
    condition = 'not world["server"].heard or all(client.is_done for client in world.nodes(Client))'
    result = everyway("prove", model('all(world[name].is_done for name in world["server"].heard)', condition))
    assert "never changed c1.is_done = False avoidable" in squeezed(result.stdout)


def test_the_search_stops_at_the_memory_limit(everyway, model):
    result = everyway("prove", model(), "--memory", "1M")
    assert result.exit_code == 3
    assert "The search for lemmas reached the memory limit of" in squeezed(result.stdout)


@pytest.mark.parametrize(("timeout", "is_blamed"), [("0.0001", True), ("600", False)])
def test_a_timeout_is_named_if_it_has_ended_a_query(everyway, model, monkeypatch, timeout, is_blamed):
    monkeypatch.setattr(smt, "answer_of", lambda _: Answer.UNKNOWN)
    monkeypatch.setattr(prover.LemmaSearch, "run", lambda *_: {})
    monkeypatch.setattr("everyway.proofs.api.find_violation", lambda *_, **__: None)
    result = everyway("prove", model(), "-p", "honest", "--timeout", timeout)
    assert result.exit_code == 3
    assert ("z3 reached the timeout" in result.output, "Raise --timeout" in result.output) == (
        is_blamed,
        is_blamed,
    )


def test_progress_counts_the_work_of_sampling(model):
    shown = []

    def stop_at_first_share(words):
        if "of its work" in words:
            shown.append(words)
            raise KeyboardInterrupt

    settings = prover.Settings(effort=1e-6, on_progress=stop_at_first_share)
    prove_protocol(find_target(str(model()))(), ["honest"], settings=settings, checks_first=False)
    assert shown == ["honest: search 1 of 3: 0 lemmas, 100% of its work"]


def test_ctrl_c_proves_nothing(everyway, model, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(prover.LemmaSearch, "run", interrupt)
    result = everyway("prove", model())
    assert result.exit_code == 130
    assert "The proof was interrupted." in result.stdout


def test_a_signal_whose_exception_is_swallowed_still_stops_the_proof(everyway, model, monkeypatch):
    def swallow_signal(*_):
        with suppress(KeyboardInterrupt):
            signal.raise_signal(signal.SIGINT)

    monkeypatch.setattr("everyway.proofs.api._check", swallow_signal)
    result = everyway("prove", model(), "--json")
    assert (result.exit_code, json.loads(result.stdout)["interrupted"]) == (130, True)


def test_bad_input_is_explained_and_overwrites_nothing(everyway, model):
    path = model()
    assert "is not a file of lemmas" in squeezed(everyway.complaint("prove", path, "--save-lemmas", path))
    assert path.read_text() == MODEL
    assert "Did you mean 'crashes'?" in squeezed(everyway.complaint("prove", path, "--without", "crash"))
    assert "has no --crashes" in squeezed(everyway.complaint("prove", path, "--crashes", "1"))
    assert "--model 3pc" in squeezed(everyway.complaint("prove", "3pc"))
    assert "are for protocols" in squeezed(everyway.complaint("prove", "2pc", "-p", "agreement"))


def test_a_proof_is_suggested_only_for_a_model_that_can_be_read():
    found = proof_suggestion(find_target("gray-lamport")(), ["gray-lamport"])
    assert found == ["for any size: `everyway prove --model gray-lamport`"]
    assert proof_suggestion(find_target("abd")(), ["abd"]) == []
