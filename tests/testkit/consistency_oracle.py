"""What the oracles of the consistency checker share."""

from everyway.invariants.consistency import KeyValue, Queue, Register


def is_result_of(kind, operation, answer):
    """Return whether an answer matches the recorded result; a built-in object's update may echo its argument."""
    argument = operation.call.argument
    is_echo = (
        isinstance(kind, Register | KeyValue | Queue)
        and argument is not None
        and operation.result == argument
    )
    return answer == operation.result or (is_echo and answer is None)
