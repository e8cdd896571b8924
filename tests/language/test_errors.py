"""Every model error is reported with its location, its cause and a fix."""

import re
from enum import Enum, Flag

import pytest
from attrs import frozen

from everyway import (
    LATER,
    Event,
    Faults,
    Limits,
    Message,
    ModelError,
    Node,
    Observer,
    Protocol,
    System,
    UsageError,
    always,
    at_most,
    check,
    choice,
    eventually,
    on,
    parameter,
    recoverable,
    suspect,
    timeout,
    volatile,
)


class Vote(Message):
    pass


class Loud(Vote):
    """Sent, but named by no handler."""


@frozen
class Voter(Node):
    votes: int = volatile(0)

    @choice
    def cast(self):
        if not self.votes and self.id == "P1":
            return self.become(votes=1).send("P2", Vote())

    @on(Vote)
    def count(self, vote, sender):
        return self.become(votes=2)


@frozen
class Poll(Protocol):
    kind: type = Voter
    rounds: int = parameter(1, at_least=1, no_more_than=3)

    def nodes(self):
        return {"P1": self.kind(), "P2": self.kind()}


def complaint(method=None, kind=None, name="cast"):
    """Return the error message of a check in which the voters have another method, or another class."""
    kind = kind or type("Odd", (Voter,), {name: method, "__module__": __name__})
    with pytest.raises(ModelError) as caught:
        check(Poll(kind))
    return str(caught.value)


# What a handler returns.


@pytest.mark.parametrize(
    ("answer", "got"),
    [
        (lambda self: self, "returned Odd"),
        (lambda self: [self, self], "returned 2 values, among them a Odd"),
        (lambda self: {"votes": 1}, "returned dict"),
        (lambda self: {}, "returned dict"),
        (lambda self: "abort", "returned str"),
        (lambda self: True, "returned bool"),
        (lambda self: Vote(), "returned Vote"),
        (lambda self: [self.stay(), None], "returned 2 values, among them a NoneType"),
        (lambda self: LATER, "returned LATER, which is for messages only"),
    ],
)
def test_an_invalid_handler_result_is_reported_with_the_valid_kinds(answer, got):
    text = complaint(answer)
    assert re.search(r"test_errors.py, line \d+: Odd.cast \(on choice, at node P1\)", text)
    assert f"{got}, but a handler returns a Step, None or an iterable of Steps" in text
    assert "self.become(" in text


def test_a_handler_that_raises_is_reported_with_its_line_and_state():
    def cast(self):
        return 1 // self.votes

    text = complaint(cast)
    assert "Odd.cast (on choice, at node P1) raised ZeroDivisionError" in text
    assert "test_errors.py, line" in text
    assert "votes=0" in text


def test_a_handler_that_raises_on_a_message_is_reported_with_the_message():
    def count(self, vote, sender):
        raise LookupError("no such ballot")

    text = complaint(count, name="count")
    assert "Odd.count (on Vote, at node P2) raised LookupError: no such ballot" in text


def test_a_generator_that_returns_a_step_is_refused_because_the_step_would_be_lost():
    def cast(self):
        yield self.stay()
        return self.become(votes=1)

    text = complaint(cast)
    assert "Odd.cast (on choice, at node P1)" in text
    assert "Yield every one" in text


def test_becoming_an_unknown_field_gets_a_suggestion():
    text = complaint(lambda self: self.become(voets=1))
    assert "Odd has no field 'voets'. Did you mean 'votes'?" in text
    assert "Odd.cast" in text


def test_a_state_that_contains_its_predecessor_is_reported_when_nested_too_deeply():
    text = complaint(lambda self: self.become(votes=(self.votes,)))
    assert (
        "Odd.cast (on choice, at node P1): Odd.votes holds a value that is nested more than 100 deep" in text
    )


# What a handler sends.


def test_a_reason_is_a_string():
    assert "Odd.cast (on choice, at node P1): because(3) needs a string" in complaint(
        lambda self: self.stay().because(3)
    )


def test_sending_to_a_non_string_explains_valid_receivers():
    text = complaint(lambda self: self.send(self, Vote()))
    assert "Odd.cast (on choice, at node P1): sends to Odd(votes=0); a message goes to a node's id" in text


def test_sending_to_an_unknown_node_gets_a_suggestion():
    text = complaint(lambda self: self.send("P22", Vote()))
    assert "Odd.cast (on choice, at node P1) sends vote to 'P22', but there is no such node" in text
    assert "Did you mean 'P2'?" in text


def test_sending_a_class_shows_how_to_send_a_message():
    assert "sends the class Vote; send a message of it: Vote()" in complaint(
        lambda self: self.send("P2", Vote)
    )


def test_sending_an_unhashable_value_says_what_to_use_instead():
    assert "Use a tuple instead of a list" in complaint(lambda self: self.send("P2", ["yes"]))


def test_sending_a_message_with_an_unhashable_field_names_the_field():
    @frozen
    class Ballots(Message):
        papers: list

    text = complaint(lambda self: self.send("P2", Ballots(["yes"])))
    assert "Ballots.papers, a list" in text
    assert "Odd.cast" in text


def test_sending_a_message_whose_fields_attrs_does_not_know_is_refused():
    class Ballot(Message):
        paper: str = "yes"

        def __init__(self): ...

    text = complaint(lambda self: self.send("P2", Ballot()))
    assert "Ballot declares the field 'paper', but the class is not decorated with @frozen" in text


def test_a_field_that_becomes_unhashable_is_named():
    text = complaint(lambda self: self.become(votes=[1]))
    assert "Odd.votes, a list" in text
    assert "Odd.cast (on choice, at node P1)" in text


# How a handler is declared.


def test_a_str_method_that_returns_none_is_reported():
    text = complaint(kind=type("Odd", (Voter,), {"__str__": lambda self: None}))
    assert text == "Odd.__str__ returned None, but it must return a string."


def test_a_handler_with_too_many_arguments_is_refused_before_the_search():
    class Greedy(Voter):
        @on(Vote)
        def count(self, vote, sender, moment):
            return None

    with pytest.raises(ModelError, match=r"Greedy.count takes 3 arguments besides self"):
        System(Poll(Greedy))


@pytest.mark.parametrize(
    ("decorator", "takes"), [(choice, "nothing but self"), (timeout, "nothing but self")]
)
def test_a_handler_without_a_message_takes_no_arguments(decorator, takes):
    kind = type("Greedy", (Voter,), {"act": decorator(lambda self, moment: None)})
    with pytest.raises(ModelError, match=takes):
        System(Poll(kind))


def test_a_suspicion_takes_at_most_the_suspected_node():
    kind = type("Greedy", (Voter,), {"doubt": suspect(lambda self, node, moment: None)})
    with pytest.raises(ModelError, match="self and the suspected node"):
        System(Poll(kind))


def test_on_needs_a_class():
    with pytest.raises(ModelError, match=r"needs a message class, such as @on\(Vote\), not a value"):
        on(Vote())
    with pytest.raises(ModelError, match="needs the class"):
        on()


def test_a_handler_decorator_above_a_property_is_refused():
    with pytest.raises(ModelError, match="must be directly above the def, not above a property"):
        choice(property(lambda self: None))


@pytest.mark.parametrize("duration", [5, 0, 0.5, "5s"])
def test_a_timeout_with_a_duration_says_where_durations_go(duration):
    with pytest.raises(
        ModelError, match=rf'@timeout does not take the argument {duration!r}.*\n.*after="5s"'
    ):
        timeout(duration)
    with pytest.raises(ModelError, match=r'but not seconds=\.\n.*after="5s"'):
        timeout(seconds=duration)


@pytest.mark.parametrize(("argument", "text"), [(0.5, "0.5"), (Vote, "Vote")])
def test_a_choice_takes_no_argument(argument, text):
    with pytest.raises(
        ModelError, match=f"@choice does not take the argument {text}. Write @choice directly"
    ):
        choice(argument)


def test_two_decorators_on_one_method_are_refused_because_one_would_be_lost():
    with pytest.raises(ModelError, match=r"hear has two decorators.*@on\(Yes, No\)"):

        @on(Vote)
        @on(Loud)
        def hear(self):
            return None

    with pytest.raises(ModelError, match="two decorators"):

        @choice
        @timeout
        def act(self):
            return None


# Nodes and protocols.


def test_forgetting_frozen_on_a_node_is_reported_with_the_field():
    class Careless(Voter):
        weight: int = volatile(1)

    text = complaint(kind=Careless)
    assert "Careless declares the field 'weight', but the class is not decorated with @frozen" in text


def test_forgetting_frozen_on_a_node_without_defaults_is_hinted_at():
    class Careless(Voter):
        weight: int

    @frozen
    class Weighing(Poll):
        def nodes(self):
            return {"P1": Careless(weight=3)}

    with pytest.raises(ModelError, match=r"(?s)Weighing.nodes raised TypeError.*@frozen") as caught:
        System(Weighing())
    assert "test_errors.py, line" in str(caught.value)


def test_forgetting_frozen_on_a_protocol_is_reported():
    class Careless(Poll):
        seats: int = 3

    with pytest.raises(
        ModelError, match="Careless declares the field 'seats', but the class is not decorated"
    ):
        System(Careless())


def test_forgetting_frozen_on_an_observer_is_reported():
    class Careless(Observer):
        seen: int = 0

        def observe(self, event):
            return self

    @frozen
    class Watched(Poll):
        def observers(self):
            return {"eye": Careless()}

    with pytest.raises(ModelError, match="Careless declares the field 'seen'"):
        System(Watched())


@pytest.mark.parametrize(
    ("made", "description"),
    [
        (None, "nodes returned NoneType, but it must return the nodes by name"),
        (5, "nodes returned int"),
        ({}, "nodes returned no nodes"),
        ([], "nodes returned no nodes"),
        ([{"P1": Voter()}, {}], "nodes returned no nodes"),
        ([Voter()], "nodes returned list"),
        ("P1", "nodes returned str"),
        ({"P1": Voter}, "node 'P1' is a type, not an instance of a subclass of Node. Write Voter(...)"),
        ({"P1": "voter"}, "node 'P1' is a str, not an instance"),
        ({1: Voter()}, "a node's name must be a string such as 'P1', not 1"),
        ({"": Voter()}, "a node's name must be a string such as 'P1', not ''"),
        ({"P1": Voter([])}, "node 'P1': Voter.votes, a list cannot be compared and stored"),
        ([{"P1": Voter()}, {"P2": Voter()}], "every start must have the same nodes, of the same classes"),
    ],
)
def test_an_invalid_result_of_nodes_is_reported(made, description):
    @frozen
    class Rubbish(Protocol):
        def nodes(self):
            return made

    with pytest.raises(ModelError) as caught:
        System(Rubbish())
    assert "Rubbish.nodes" in str(caught.value)
    assert description in str(caught.value)


def nested(depth):
    value = ()
    for _ in range(depth):
        value = (value,)
    return value


@pytest.mark.parametrize(
    ("wrong", "description"),
    [
        ({"network": "bga"}, "Odd.network: unknown network 'bga'. Did you mean 'bag'?"),
        ({"timeouts": None}, "Odd.timeouts: unknown timeouts 'None'. Known: late, early, never, staggered"),
        ({"fairness": "wek"}, "Odd.fairness: unknown fairness 'wek'. Did you mean 'weak'?"),
        ({"fairness": {"restarts": "weak"}}, "Odd.fairness: fairness must be Fairness(...), or text such as"),
        ({"tones": {"voted": "god"}}, "Odd.tones: unknown tone 'god' of 'voted'. Did you mean 'good'?"),
        ({"tones": "good"}, "Odd.tones is a str, but it must map the text of each state to its tone"),
        ({"nodes": {"P1": Voter()}}, "Odd.nodes is a dict, but it must be a method: def nodes(self)"),
        ({"nodes": lambda self: {"P1": Node()}}, "Odd.nodes: node 'P1' is a Node, not an instance of a sub"),
        ({"nodes": lambda self: {"P1": Voter(nested(400))}}, "Voter.votes holds a value that is nested more"),
        (
            {"observers": lambda self: None},
            "Odd.observers returned NoneType, but it must return the observers by",
        ),
        ({"observers": lambda self: {"eye": Event}}, "Odd.observers: 'eye' is a type, not an Observer"),
        ({"observers": lambda self: 1 / 0}, "Odd.observers raised ZeroDivisionError: division by zero"),
        (
            {"interchangeable": lambda self: None},
            "Odd.interchangeable returned None, but it must return groups",
        ),
        (
            {"interchangeable": lambda self: ["P1", "P2"]},
            "returned ['P1', 'P2'], but it must return groups of n",
        ),
        ({"interchangeable": lambda self: [["P1", "P3"]]}, "Odd.interchangeable names 'P3', but there is no"),
        ({"promises": lambda self: None}, "Odd.promises: it returned None"),
        ({"promises": lambda self: [always(3)]}, "Odd.promises: a property needs a predicate over a state"),
        ({"promises": [always(lambda _: True, name="yes")]}, "Odd.promises is a list, but it must be a meth"),
        (
            {"state_constraint": lambda self, world: None},
            "Odd.state_constraint returned None, but it must return True or False",
        ),
    ],
    ids=lambda value: next(iter(value)) if isinstance(value, dict) else "",
)
def test_an_invalid_declaration_is_reported_by_name(wrong, description):
    promised = {"promises": lambda self: [recoverable(lambda _: True, name="always")]}
    odd = type("Odd", (Poll,), {"__module__": __name__, **promised, **wrong})
    with pytest.raises(ModelError) as caught:
        check(odd())
    assert description in str(caught.value)


def test_timeouts_and_network_may_be_given_as_strings():
    words = {"network": "fifo", "timeouts": "early", "fairness": "strong"}
    system = System(type("Worded", (Poll,), {"__module__": __name__, **words})())
    assert system.bounds == "no faults, early timeouts, fifo network"
    assert str(system.fairness) == "strong fairness of deliveries, choices, timeouts and suspicions"


def test_a_protocol_without_nodes_gets_the_advice_to_define_them():
    @frozen
    class Empty(Protocol):
        pass

    with pytest.raises(ModelError, match=r"Empty needs a method nodes\(self\)"):
        System(Empty())


@pytest.mark.parametrize(
    ("rounds", "description"),
    [
        (0, "Poll: rounds must be at least 1, not 0"),
        (4, "Poll: rounds must be at most 3, not 4"),
        ("2", "Poll: rounds must be a number, not '2'"),
        (None, "Poll: rounds must be a number, not None"),
        (True, "Poll: rounds must be a number, not True"),
    ],
)
def test_a_parameter_out_of_bounds_is_reported(rounds, description):
    with pytest.raises(UsageError) as caught:
        Poll(rounds=rounds)
    assert description in str(caught.value)


@frozen
class Election(Poll):
    quorum: int | None = parameter(None)
    seats: tuple[int, ...] = parameter((3, 5))


def test_parameters_of_several_types():
    assert [one.kind.__name__ for one in Election.parameters()] == ["type", "int", "int", "tuple"]
    assert Election.configured(quorum="2").quorum == 2
    with pytest.raises(UsageError, match="parameter seats is a tuple, which cannot be given as text"):
        Election.configured(seats="3,5")


def test_parameters_are_parsed_from_strings():
    assert Poll.configured(rounds="2") == Poll(rounds=2)
    with pytest.raises(UsageError, match="parameter rounds needs a whole number, not 'two'"):
        Poll.configured(rounds="two")
    with pytest.raises(UsageError, match=r"poll has no parameter 'rouns'\. Did you mean 'rounds'\?"):
        Poll.configured(rouns="2")


# Observers.


@pytest.mark.parametrize(
    ("observe", "description"),
    [
        (
            lambda self, event: None,
            "Eye.observe returned NoneType; it must return the observer's next state, or self",
        ),
        (lambda self, event: 1 // 0, "Eye.observe raised ZeroDivisionError"),
        (lambda self, event: [], "Eye.observe raised TypeError: unhashable type: 'list'"),
    ],
)
def test_an_observer_that_fails_is_reported_with_the_step(observe, description):
    kind = type("Eye", (Observer,), {"observe": observe})

    @frozen
    class Watched(Poll):
        def observers(self):
            return {"eye": kind()}

    with pytest.raises(ModelError) as caught:
        check(Watched())
    assert "observer eye" in str(caught.value)
    assert description in str(caught.value)


def test_an_unknown_observer_is_named():
    with pytest.raises(UsageError, match="no observer 'eye'"):
        next(System(Poll()).initial()).observer("eye")


# Properties.


def test_a_property_that_raises_is_reported_with_its_line_and_the_state():
    @always
    def broken_itself(world):
        return world["P1"].voices

    with pytest.raises(ModelError) as caught:
        check(Poll(), broken_itself)
    text = str(caught.value)
    assert "property 'broken itself' raised AttributeError" in text
    assert "test_errors.py, line" in text
    assert "in the state: P1=Voter(votes=0)" in text


@pytest.mark.parametrize("answer", [None, 0, "", [], ["reason"]])
def test_a_property_that_returns_no_truth_value_is_reported(answer):
    with pytest.raises(ModelError) as caught:
        check(Poll(), always(lambda _: answer, name="undecided"))
    assert f"property 'undecided' returned {answer!r}" in str(caught.value)
    assert "True or False" in str(caught.value)


@pytest.mark.parametrize(
    ("asked", "description"),
    [
        (lambda world: bool(world["P3"]), "there is no node 'P3'. Did you mean 'P"),
        (lambda world: world.can_reach("P1", "P3"), "there is no node 'P3'. Did you mean 'P"),
        (lambda world: world.faults_left("loses") == 0, "no faults called 'loses'. Did you mean 'losses'?"),
    ],
)
def test_a_property_that_reads_an_unknown_name_gets_a_suggestion(asked, description):
    with pytest.raises(ModelError) as caught:
        check(Poll(), always(asked, name="typo"))
    assert description in str(caught.value)


def test_a_name_is_a_string():
    with pytest.raises(ModelError, match="a property's name must be a string, not 3"):
        eventually(lambda _: True, name=3)


def test_a_lambda_is_named_by_its_source_and_needs_a_name_without_source():
    assert always(lambda world: world["P1"].round < 3).name == "world['P1'].round < 3"
    assert [always(one).name for one in (lambda x: x.a, lambda x: x.b)] == ["x.a", "x.b"]
    with pytest.raises(ModelError, match="needs a name"):
        always(eval("lambda _: True"))


def test_two_properties_of_one_name_are_refused():
    one, other = always(lambda _: True, name="same"), always(lambda _: True, name="Same")
    with pytest.raises(UsageError, match="two properties are called 'same'"):
        check(Poll(), [one, other])


def test_a_bare_predicate_is_no_property():
    with pytest.raises(UsageError, match=r"is not a property\. Decorate"):
        check(Poll(), [lambda _: True])


# Faults and limits.


@pytest.mark.parametrize(
    ("faults", "description"),
    [
        (lambda: Faults(crashes=-1), "crashes must be 0 or more, not -1"),
        (lambda: Faults(heals=-1), "heals must be 0 or more, not -1"),
        (lambda: Faults(losses=at_most(-2, "P1")), "losses must be 0 or more, not -2"),
        (lambda: Faults(losses="two"), "a budget needs a number, or number:names"),
        (lambda: Faults(losses=1.5), "losses must be a whole number"),
        (lambda: Faults(losses=True), "losses must be a whole number"),
        (lambda: Faults(losses=None), "losses must be a whole number"),
        (lambda: Faults(losses=at_most("P1")), "the first argument of at_most needs a whole number"),
    ],
)
def test_invalid_budgets_are_refused(faults, description):
    with pytest.raises(UsageError, match=description):
        faults()


@pytest.mark.parametrize(
    ("faults", "description"),
    [
        (Faults(crashes=at_most(1, "P3")), "crashes: poll has nothing called 'P3'. Did you mean 'P2'?"),
        (Faults(crashes=at_most(1, "votr")), "Did you mean 'Voter'?"),
        (Faults(losses=at_most(1, "Vot")), "Did you mean 'Vote'?"),
        (Faults(crashes=at_most(1, Vote)), "crashes: 'Vote' is a message, but crashes take only nodes"),
        (Faults(restarts=at_most(1, "nobody")), "restarts: poll has nothing called 'nobody'"),
        (Faults(suspicions=at_most(1, "nobody")), "Known: P1, P2, Voter, voter"),
    ],
)
def test_a_restriction_to_something_unknown_is_reported_with_a_suggestion(faults, description):
    with pytest.raises(UsageError) as caught:
        System(Poll(), faults)
    assert description in str(caught.value)


def test_a_restriction_may_name_a_subclass_of_a_message_that_is_handled():
    assert System(Poll(), Faults(losses=at_most(1, Loud))).faults.losses.only == ("Loud",)


@pytest.mark.parametrize(
    ("options", "description"),
    [
        (
            {"timeouts": "erly"},
            "unknown timeouts 'erly'. Did you mean 'early'? Known: late, early, never, staggered",
        ),
        (
            {"network": "bags"},
            "unknown network 'bags'. Did you mean 'bag'? Known: bag, set, fifo, connection, at-least-once",
        ),
        ({"search": "dsf"}, "unknown search 'dsf'. Did you mean 'dfs'? Known: bfs, dfs"),
    ],
)
def test_unknown_option_values_are_reported_with_a_suggestion(options, description):
    with pytest.raises(UsageError) as caught:
        check(Poll(), **options)
    assert str(caught.value) == description + "."


@pytest.mark.parametrize("limit", [-1, "-10", True, float("nan")])
@pytest.mark.parametrize("name", ["max_depth", "max_states", "max_seconds"])
def test_invalid_limits_are_refused(name, limit):
    with pytest.raises(UsageError, match=f"{name} must be 0 or more, not"):
        Limits(**{name: limit})


def test_an_object_that_is_not_a_model_is_reported():
    with pytest.raises(UsageError, match="int cannot be explored"):
        check(3)


def test_a_plain_system_with_states_that_can_change_is_reported():
    class Lists:
        def initial(self):
            return [[0]]

        def steps(self, state):
            return []

    with pytest.raises(ModelError, match="Use a tuple instead of a list"):
        check(Lists())


def test_a_plain_system_whose_steps_are_no_pairs_is_reported():
    class Singles:
        def initial(self):
            return [0]

        def steps(self, state):
            return [1]

    with pytest.raises(ModelError, match=r"steps\(0\) returned 1, but each step is a pair"):
        check(Singles())


# Crashes.


def test_a_plain_field_that_changed_before_a_crash_is_named():
    @frozen
    class Vague(Voter):
        weight: int = 1

        @choice
        def grow(self):
            if self.weight == 1:
                return self.become(weight=2)

    with pytest.raises(ModelError) as caught:
        check(Poll(Vague), faults=Faults(crashes=1))
    text = str(caught.value)
    assert "Vague.weight changed at node P1 before it crashed (from 1 to 2)" in text
    assert "durable(...) or volatile(...)" in text
    assert check(Poll(Vague)).is_complete  # without crashes it makes no difference


def test_a_timeout_must_await_existing_nodes():
    kind = type("Waiting", (Voter,), {"tire": timeout(awaiting="coordinatr")(lambda self: self.stay())})
    with pytest.raises(
        ModelError, match=r"Waiting.*\(on timeout, at node P1\): its 'awaiting' raised AttributeError"
    ):
        check(Poll(kind))
    kind = type("Waiting", (Voter,), {"tire": timeout(awaiting="P2")(lambda self: self.stay())})
    with pytest.raises(ModelError, match=r"For a node, write awaiting=lambda node: 'P2'"):
        check(Poll(kind))
    kind = type("Waiting", (Voter,), {"tire": timeout(awaiting=lambda self: "P9")(lambda self: self.stay())})
    with pytest.raises(ModelError, match=r"awaits 'P9', but there is no such node"):
        check(Poll(kind))


def test_enumerations_of_any_kind_may_be_in_messages():
    class Colour(Flag):
        RED = 1
        BLUE = 2

    class Size(Enum):
        SMALL = 1

    @frozen
    class Paint(Message):
        colour: Colour
        size: Size = Size.SMALL

    def cast(self):
        if not self.votes and self.id == "P1":
            step = self.become(votes=1)
            for colour in (Colour.RED | Colour.BLUE, Colour(0), Colour.BLUE):
                step = step.send("P2", Paint(colour))
            return step

    kind = type("Painter", (Voter,), {"cast": cast})
    report = check(Poll(kind))
    assert report.is_complete
    assert report.statistics.states == 1 + 2**3


def test_a_field_called_id_is_refused():
    @frozen
    class Row(Node):
        id: int = 0

    @frozen
    class Rows(Protocol):
        def nodes(self):
            return {"A": Row(id=7)}

    with pytest.raises(ModelError, match=r"Row declares a field 'id', but self\.id is the node's name, 'A'"):
        System(Rows())


def test_a_budget_may_be_written_as_on_the_command_line():
    assert Faults(crashes="1:C,participant").crashes == at_most(1, "C", "participant")
