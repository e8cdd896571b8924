import pytest
from hypothesis import strategies as st
from testkit.random_cases import tried

from everyway.support import components as module
from everyway.support.components import components_of

EDGES = st.lists(st.tuples(st.integers(0, 7), st.integers(0, 7)), max_size=20)


@tried(100, 2_000, edges=EDGES, most=st.sampled_from([0, module.FEW]))
def test_two_vertices_are_in_one_component_if_they_reach_each_other(
    edges: list[tuple[int, int]], most: int
) -> None:
    reached = [{vertex} for vertex in range(8)]
    for _ in range(8):
        for before, after in edges:
            for there in reached:
                there |= {after} if before in there else set()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(module, "FEW", most)  # with 0, SciPy finds them
        group = components_of(8, [before for before, _ in edges], [after for _, after in edges])
    assert [[group[one] == group[other] for other in range(8)] for one in range(8)] == [
        [other in reached[one] and one in reached[other] for other in range(8)] for one in range(8)
    ]
