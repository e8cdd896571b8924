"""The analyses of bytecode see through the special instructions of CPython's compiler."""

from everyway.inspection.references import instructions_of, numbers_in


def test_small_common_and_large_numbers_are_found():
    def scaled(x):
        return x * 75 + max(x, -1) + x % 1000

    assert numbers_in(scaled.__code__) == [75, -1, 1000]


def test_each_instruction_names_one_variable():
    def swapped(first, second):
        return second, first

    loads = [one.argval for one in instructions_of(swapped.__code__) if one.opname.startswith("LOAD_FAST")]
    assert loads == ["second", "first"]


def test_making_a_closure_does_not_read_its_variables():
    def outer(value):
        return lambda: value

    loads = [one.opname for one in instructions_of(outer.__code__) if one.argval == "value"]
    assert loads == ["MAKE_CELL", "LOAD_CLOSURE"]
