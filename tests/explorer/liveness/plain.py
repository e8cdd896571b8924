"""Small transition systems, random or explicit, for testing liveness properties."""

from attrs import frozen
from hypothesis import strategies as st

from everyway.language.fairness import Fairness


@frozen
class Drawn:
    """States 0 to ``count - 1``; each step is a source, a target and a fairness class (None: an unfair step)."""

    count: int
    steps_of_all: tuple
    strong: bool
    begin: tuple = (0,)

    @property
    def fairness(self):
        return Fairness(choices="strong" if self.strong else "weak")

    def initial(self):
        return self.begin

    def steps(self, state):
        for number, (source, target, _) in enumerate(self.steps_of_all):
            if source == state:
                yield number, target

    def fair(self, action):
        return self.steps_of_all[action][2]


@st.composite
def drawn(draw, most=5):
    count = draw(st.integers(1, most))
    state = st.integers(0, count - 1)
    steps = draw(st.lists(st.tuples(state, state, st.sampled_from([None, "a", "b", "c"])), max_size=10))
    begin = draw(st.sets(state, min_size=1, max_size=2))
    return Drawn(count, tuple(steps), draw(st.booleans()), tuple(sorted(begin)))


@st.composite
def nested(draw):
    """Draw strongly fair components within each other, around a cycle of states 0 and 1. The last state is a sink.

    Each further state lies on a detour from the state before it. If strong fairness excludes that detour, its class is
    no longer taken, which may exclude the state before it too.
    """
    sink = draw(st.integers(3, 4))
    kinds = draw(st.permutations(["a", "b", "c"]))
    steps = [(0, 1, kinds[0]), (1, 0, kinds[0]), (sink - 1, sink, kinds[2])]
    for state in range(2, sink):
        steps.append((state - 1, state, draw(st.sampled_from(kinds[:2]))))
        steps.append((state, draw(st.integers(0, state - 1)), kinds[0]))
    inner = st.integers(0, sink - 1)
    steps += draw(st.lists(st.tuples(inner, inner, st.sampled_from([None, *kinds])), max_size=1))
    return Drawn(sink + 1, tuple(steps), strong=True, begin=(draw(inner),))


def states(most=5):
    return st.frozensets(st.integers(0, most - 1))
