"""What an actor's process sees: identifiers, process ids, children and event loops."""

import uuid

from live_support import connect_redis, outcomes


def test_time_based_uuids_repeat_and_differ_between_actors(live):
    def actor():
        connect_redis().rpush("ids", str(uuid.uuid1()), str(uuid.uuid1()), uuid.getnode())

    def check():
        values = connect_redis(decode_responses=True).lrange("ids", 0, -1)
        identifiers = {uuid.UUID(value) for value in values if "-" in value}
        assert [one.version for one in identifiers] == [1] * 4
        return sorted(values)

    assert len(outcomes(live, {"a": actor, "b": actor}, check, cache=False)) == 1
