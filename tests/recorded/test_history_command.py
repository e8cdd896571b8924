"""``everyway history``: formats, objects, errors and timelines."""

import gzip
import json
import random
from itertools import permutations
from xml.etree import ElementTree

import pytest

from everyway import Outcome, UsageError
from everyway.counterexamples.drawing.timeline import timeline_lines
from everyway.recorded.histories.check import check_history
from everyway.recorded.histories.edn import from_json, read_value, to_edn
from everyway.recorded.histories.operations import read_history
from everyway.recorded.histories.specifications import OBJECTS
from everyway.recorded.logs.sources import decode
from everyway.recorded.reports.history import history_as_json, intervals


def events(last_read):
    rows = [
        (0, "invoke", "write", [1, "a"]),
        ("nemesis", "info", "start", None),
        (0, "ok", "write", [1, "a"]),
        (1, "invoke", "cas", [[1, "a"], 2]),
        (1, "ok", "cas", [[1, "a"], 2]),
        (2, "invoke", "read", None),
        (2, "ok", "read", last_read),
    ]
    return [dict(zip(("process", "type", "f", "value"), row, strict=True)) for row in rows]


def columns(event):
    process = ":nemesis" if event["process"] == "nemesis" else str(event["process"])
    return process, f":{event['type']}", f":{event['f']}", to_edn(from_json(event["value"]))


def as_edn(event):
    return "{{:process {}, :type {}, :f {}, :value {}}}".format(*columns(event))


def as_log(prefix):
    return lambda rows: "".join(prefix + "\t".join(columns(row)) + "\n" for row in rows)


FORMATS = {
    "edn": lambda rows: "\n".join(map(as_edn, rows)),
    "edn vector": lambda rows: "; comment\n[" + "\n ".join(map(as_edn, rows)) + "]",
    "edn records": lambda rows: "\n".join("#jepsen.history.Op" + as_edn(row) for row in rows),
    "json": lambda rows: json.dumps(rows, indent=2),
    "json lines": lambda rows: "\n".join(map(json.dumps, rows)),
    "history.txt": as_log(""),
    "old log": as_log("INFO  jepsen.util - "),
    "coloured log": lambda rows: as_log("\x1b[32mINFO\x1b[0m jepsen.util - \x1b[1m")(rows).replace(
        "\n", "\x1b[0m\n"
    ),
    "upper-case log": lambda rows: as_log("INFO jepsen.util - ")(rows).upper().replace("NIL", "nil"),
    "new log": lambda rows: (
        "INFO [2024-01-01 10:00:00,000] main - jepsen.core Running test\n"
        + as_log("2024-01-01 10:00:01,000{GMT}\tINFO\t[jepsen worker 0] jepsen.print: ")(rows)
        + "INFO [2024-01-01 10:00:02,000] main - jepsen.core Analyzing...\n{:op {:process 2, :type :ok}}\n"
    ),
}
ENCODINGS = [str.encode, lambda text: gzip.compress(text.replace("\n", "\r\n").encode("utf-16"))]


def script(text):
    """Expand ``0 write 1`` to an invocation and its success, and keep events with a type; ``;`` separates them."""
    lines = []
    for step in text.split("; "):
        process, name, value = step.split(" ", 2)
        if name.startswith(":"):
            lines.append(step)
            continue
        argument = value
        if name in ("read", "get", "dequeue"):
            argument = f"{value.split()[0]} nil]" if value.startswith("[:") else "nil"
        lines += [f"{process} :invoke :{name} {argument}", f"{process} :ok :{name} {value}"]
    return "\n".join(lines)


@pytest.mark.parametrize("form", FORMATS)
def test_every_format_and_encoding_gives_the_same_verdict(everyway, tmp_path, form):
    for encode in ENCODINGS:
        for last_read, code in ((2, 0), ([1, "a"], 1)):
            (tmp_path / "h").write_bytes(encode(FORMATS[form](events(last_read))))
            result = everyway("history", tmp_path / "h", "--object", "cas-register", "--json")
            report = json.loads(result.stdout)
            assert result.exit_code == report["exit_code"] == code
            assert report["operations"] == {"ok": 3, "fail": 0, "info": 0}
            assert report["ignored"]["nemesis_events"] == 1


@pytest.mark.parametrize(
    ("arguments", "steps", "code"),
    [
        ("register", "0 :invoke :write 1; 0 :fail :write 1; 1 read 1", 1),
        ("register", "0 :invoke :write 1; 0 :info :write :timed-out; 0 read nil; 1 read 1", 0),
        ("register", "0 :invoke :write 1; 1 read 1; 1 read nil", 1),
        ("register", "0 write 1; 1 read true", 1),
        ("register", '0 write :a; 1 read "a"', 1),
        ("register", "0 write {:a #{1 2}, :b (1)}; 1 read {:b [1], :a #{2 1}}", 0),
        ("register", "0 read 0", 1),
        ("register --initial 0", "0 read 0", 0),
        ("register --sequential", "0 write 1; 1 read nil", 0),
        ("register --sequential", "0 write 1; 0 read nil", 1),
        ("register --sequential", "0 write [:x 1]; 0 read [:y nil]; 1 write [:y 1]; 1 read [:x nil]", 1),
        ("register --max-seconds 0", "0 write 1", 3),
        ("register", "0 write [:x 1]; 0 write [:y 2]; 1 read [:x 1]", 0),
        ("register --no-keys", "0 write [:x 1]; 0 write [:y 2]; 1 read [:x 1]", 1),
        ("cas-register", "0 write [:x 1]; 0 cas [:x [1 2]]", 0),
        ("cas-register", "0 write 1; 0 cas [2 3]", 1),
        ("key-value", "0 write [:x 1]; 0 cas [:x [1 2]]; 1 read [:x 2]; 1 read [:y nil]", 0),
        ("key-value", '0 get [:x ""]; 0 append [:x "a"]; 0 append [:x "b"]; 1 get [:x "ab"]', 0),
        ("key-value", '0 append [:x "a"]; 1 get [:x ""]', 1),
        ("key-value", "0 append [:x 1]; 0 append [:x 2]; 1 get [:x [1 2]]", 0),
        ("key-value", "0 append [:x 1]; 0 append [:x 2]; 1 get [:x [2 1]]", 1),
        ("queue", "0 enqueue 1; 0 enqueue 2; 1 dequeue 1; 1 dequeue 2; 1 dequeue nil", 0),
        ("key-value", '0 append [:x "a"]; 0 append [:x "b"]; 1 get [:x ["a" "b"]]', 0),
        ("key-value", '0 append [:x "a"]; 0 append [:x "b"]; 1 get [:x ["b" "a"]]', 1),
        ("key-value", '0 append [:x "a"]; 1 get [:x "a"]; 1 get [:x ["a"]]', 1),
        (
            "cas-register",
            "0 write [7 1]; 0 write [8 3]; 0 cas [7 [1 2]]; 1 read [7 2]; 2 :invoke :read nil",
            0,
        ),
        ("cas-register", "0 write [7 1]; 0 write [8 3]; 0 cas [7 [1 2]]; 1 read [8 2]", 1),
        ("cas-register", "0 cas [nil [1 2]]; 0 write [3 4]; 1 read [3 4]", 0),
        ("cas-register", "0 cas [nil [1 2]]; 0 write [3 4]; 1 read [1 2]", 1),
        ("cas-register --initial 0", "0 cas [0 [1 2]]; 1 read [1 2]", 0),
        ("lock", "0 acquire [:a nil]; 1 acquire [:b nil]", 0),
        ("queue", "0 enqueue 1; 0 enqueue 2; 1 dequeue 2", 1),
        ("queue", "0 enqueue 1; 0 enqueue 2; 2 :invoke :dequeue nil; 1 dequeue 2", 0),
        ("lock", "0 acquire nil; 0 release nil; 1 acquire nil", 0),
        ("lock", "0 :invoke :acquire nil; 0 :info :acquire nil; 0 release nil", 0),
        ("lock", "0 acquire nil; 1 acquire nil", 1),
        ("lock", "0 acquire nil; 1 release nil", 1),
        ("mutex", "0 acquire nil; 1 release nil", 0),
    ],
)
def test_verdicts(everyway, arguments, steps, code):
    result = everyway("history", "-", "--object", *arguments.split(), typed=script(steps))
    assert result.exit_code == code, result.output


@pytest.mark.parametrize(
    ("kind", "text", "message"),
    [
        ("register", "", "has no operations"),
        ("register", "[]", "has no operations"),
        ("register", ":nemesis :info :start nil", "has no operations"),
        ("register", "0 :invoke :write 1\n0 :fail :write 1", "no successful operation"),
        ("register", script("0 write 1; 0 cas [1 2]"), "line 3: a register has no operation 'cas'"),
        ("register", "0 :ok :read 1", "line 1: process 0 completes an operation that it did not invoke"),
        ("register", "0 :invoke :read nil\n0 :invoke :read nil", "line 2: process 0 is still running"),
        ("register", "0 :invoke :read nil\n0 :ok :write 1", "line 2: 'write' completes the 'read'"),
        ("register", "0 :invoke :read nil\n0 :done :read 1", "line 2: unknown type 'done'"),
        ("register", "0 :invoke :read nil\nINFO jepsen.util - 0 :o", "line 2: cannot read this event"),
        (
            "register",
            "0 :invoke :write 1\n0 :ok :write 2",
            "line 2: the write of line 1 succeeds with another",
        ),
        ("register", "0 :invoke :write a b", "line 1: text follows the value"),
        ("register", "{:process 0 :type :invoke :f :write :val 1}", "line 1: the write has no value"),
        ("register", "{:process 0 :type :invoke :f :read}\n{:process 0", "line 2: cannot read this event"),
        ("register", "[{:process 0 :type :invoke :f :read}", "the closing ']' is missing"),
        ("register", '{"type": "ok", "f": "read"}', "line 1: the event has no 'process'"),
        ("register", '{"f": 1, "f": 2}', "has a key twice"),
        pytest.param("register", '{"value": ' + "[" * 5000, "line 1: cannot read", id="deep-json"),
        pytest.param("register", "{:value " + "[" * 5000, "nested more than 100", id="deep-edn"),
        ("cas-register", "0 :invoke :cas 1", "line 1: a cas needs the value [old new]"),
        ("key-value", "0 :invoke :put 1", "line 1: the operation has no key"),
        ("key-value", script('0 put [:x 1]; 0 append [:x "a"]'), "line 1: a key with appends"),
        ("stack", "", "--object must be one of"),
    ],
)
def test_bad_input_is_an_error_with_its_line(everyway, tmp_path, kind, text, message):
    (tmp_path / "h").write_text(text)
    assert message in everyway.complaint("history", tmp_path / "h", "--object", kind)


@pytest.mark.parametrize("form", ["edn", "edn records", "json", "json lines"])
@pytest.mark.parametrize(("banner", "start"), [("Starting run 7\n", 2), ("[main] run 7\n\nseed 3\n", 4)])
def test_the_error_for_a_banner_names_the_banner(form, banner, start):
    with pytest.raises(
        UsageError, match=f"line 1: this is not an event. Remove the text before line {start},"
    ):
        read_history("h", banner + FORMATS[form](events(2)), "cas-register")


def test_an_error_as_json_has_the_file_and_line(everyway):
    error = json.loads(everyway("history", "-", "--object", "queue", "--json", typed="\n0 :ok :pop 1").stdout)
    assert (error["code"], error["file"], error["line"]) == ("usage", "stdin", 2)


def test_events_out_of_order_are_reported():
    def history(key):
        return "\n".join(json.dumps(event | {key: -k}) for k, event in enumerate(events(2)))

    assert "line 3" in read_history("h", history("time"), "cas-register").notices[0]
    with pytest.raises(UsageError, match="line 3: the index decreases"):
        read_history("h", history("index"), "cas-register")


def test_times_that_reverse_two_operations_are_an_error(everyway):
    def run(times, *options):
        rows = [
            (1, "invoke", "read", None),
            (1, "ok", "read", None),
            (0, "invoke", "write", 1),
            (0, "ok", "write", 1),
        ]
        keys = ("process", "type", "f", "value", "time")
        text = "\n".join(
            json.dumps(dict(zip(keys, (*row, time), strict=True)))
            for row, time in zip(rows, times, strict=True)
        )
        result = everyway("history", "-", "--object", "register", "--json", *options, typed=text)
        return result.exit_code, json.loads(result.stdout).get("message")

    assert run([3, 4, 1, 2]) == (
        2,
        "stdin, line 3: by its times, this operation ends before that of line 1 starts.",
    )
    assert run([3, 4, 1, 2], "--sequential") == (0, None)
    assert run([1, 3, 2, 4]) == (0, None)


def test_a_last_value_that_may_be_cut_off_causes_a_notice():
    text = script("0 write 1; 1 read 1")
    assert "line 4 has no line end" in read_history("h", text, "register").notices[0]
    for complete in (text + "\n", script("1 read nil"), script("0 write [1]")):
        assert read_history("h", complete, "register").notices == ()


def test_values_that_may_name_several_locks_cause_a_notice():
    def notices(steps):
        return read_history("h", script(steps) + "\n", "lock").notices

    assert "different locks" in notices("0 acquire :a; 1 acquire :b")[0]
    assert notices("0 acquire :a; 0 release nil") == notices("0 acquire [:a nil]; 1 acquire [:b nil]") == ()


@pytest.mark.parametrize(
    "header",
    [
        "jepsen.core Running test:",
        "jepsen.core Test crashed!",
        "jepsen.generator.interpreter Process 3 crashed",
    ],
)
def test_events_quoted_in_a_report_are_ignored(header):
    text = f"{script('0 write 1')}\nWARN main - {header}\n{{:op {{:process 3, :type :invoke}}}}\n"
    history = read_history("h", text, "register")
    assert (len(history.operations), history.other_lines) == (1, 2)
    with pytest.raises(UsageError, match="line 5: cannot read this event"):
        read_history("h", text + "INFO jepsen.util - 0 :o", "register")


def test_edn_as_clojure_prints_it():
    text = r'[1N -2.5M "a\"\n" \a #_ 0 #inst "2020" #object[Foo 0x1f "x"] ##Inf 1/2 #error {:a nil} #_ 1]'
    assert to_edn(read_value(text)[0]) == r'[1 -2.5 "a\"\n" \a "2020" [Foo 0x1f "x"] ##Inf 1/2 {:a nil}]'


def test_the_earliest_violation_of_any_key_is_drawn(everyway, tmp_path):
    text = script("0 write [:y 1]; 0 write [:x 1]; 1 read [:x nil]; 1 read [:y nil]")
    result = everyway("history", "-", "--object", "register", "--diagram", tmp_path / "t.svg", typed=text)
    assert result.stdout.splitlines()[7:11] == [
        "  line  process  operation      time →",
        "     4  0        write :x 1     ├───┤",
        "✗    6  1        read :x → nil          ┣━━━┫",
        "The timeline shows 2 of 4 operations.",
    ]
    assert "read :x → nil" in [element.text for element in ElementTree.parse(tmp_path / "t.svg").iter()]


def test_a_crowded_timeline_fits_into_80_ascii_columns(everyway):
    writes = [f'{process} :{kind} :write "{"é" * 99}"' for kind in ("invoke", "ok") for process in range(20)]
    text = "\n".join([*writes[:20], "99 :invoke :read nil", *writes[20:], "99 :ok :read 1"])
    report = check_history(read_history("h", text, "register"), max_seconds=600)
    assert repr(report) == "<linearizability of h: violated>"
    assert max(map(len, timeline_lines(intervals(report), 80))) <= 80
    assert everyway("history", "-", "--object", "register", "--ascii", typed=text).stdout.isascii()


def is_valid_order(order):
    store = {}
    for position, (start, _, name, key, value) in enumerate(order):
        if any(later[1] < start for later in order[position:]):
            return False
        if name != "put" and store.get(key) != (value[0] if name == "cas" else value):
            return False
        store[key] = value[1] if name == "cas" else value
    return True


def test_key_value_verdicts_agree_with_trying_every_order():
    rng, outcomes = random.Random(1), set()
    for _ in range(200):
        times, operations, lines = rng.sample(range(10), 10), [], {}
        for process in range(5):
            start, end = sorted(times[2 * process : 2 * process + 2])
            name, key = rng.choice(["put", "put", "get", "cas"]), rng.choice("xxxy")
            value = (rng.randrange(2), rng.randrange(2)) if name == "cas" else rng.randrange(2)
            operations.append((start, end, name, key, value))
            for time, kind in ((start, "invoke"), (end, "ok")):
                lines[time] = json.dumps(
                    {"process": process, "type": kind, "f": name, "key": key, "value": value}
                )
        history = read_history("h", "\n".join(lines[time] for time in range(10)), "key-value")
        outcome = check_history(history, max_seconds=600).outcome
        assert (outcome is Outcome.HOLDS) == any(map(is_valid_order, permutations(operations)))
        outcomes.add(outcome)
    assert outcomes == {Outcome.HOLDS, Outcome.VIOLATED}


def test_any_bytes_give_a_result_or_a_usage_error():
    rng, outcomes = random.Random(2), set()
    samples = [(form(events(2)), "cas-register") for form in FORMATS.values()]
    samples += [(script("0 append [:x 1]; 0 cas [:x [[1] [2]]]; 1 get [:x [2]]"), "key-value")] * 4
    pieces = [b"", b"nil", b"1", b"[]", b"#_", b"\\", b'"', b"{", b"]", b"\n", b"1e999", b"\x1f\x8b"]
    for _ in range(3000):
        text, kind = rng.choice(samples)
        data = bytearray(text.encode() if rng.randrange(20) else rng.randbytes(40))
        for _ in range(rng.randint(1, 2)):
            at = rng.randrange(len(data))
            data[at : at + rng.randrange(4)] = rng.choice([*pieces, rng.randbytes(2)])
        try:
            history = read_history("h", decode(bytes(data), "h"), rng.choice([kind] * 20 + list(OBJECTS)))
            report = check_history(history, sequential=rng.random() < 0.3, max_seconds=600)
        except UsageError as error:
            outcomes.add(str(error)[0])  # the name of the file
        else:
            timeline_lines(intervals(report), 80)
            outcomes.add(history_as_json(report)["outcome"])
    assert outcomes == {"h", "holds", "violated"}


@pytest.mark.parametrize(
    ("arguments", "steps", "codes", "mentions_knossos"),
    [
        ("cas-register", "0 write 1; 1 read nil", (1, 0), True),
        ("register --sequential", "0 write 1; 0 read nil", (1, 0), True),
        ("register", "0 write [:x 1]; 0 write [:y 2]; 1 read [:y nil]; 1 read [:x 1]", (1, 0), True),
        ("register", "0 write 1; 1 :invoke :write nil; 0 read nil; 0 read 1", (1, 0), True),
        ("register", "0 write 1; 1 read nil; 1 read 2", (1, 1), False),
        ("cas-register", "0 write 1; 0 cas [nil 2]", (1, 1), False),
        ("register", "0 read nil", (0, 0), False),
    ],
)
def test_a_read_of_nil_may_match_any_value(everyway, tmp_path, arguments, steps, codes, mentions_knossos):
    (tmp_path / "h").write_text(script(steps))
    command = ("history", tmp_path / "h", "--object", *arguments.split())
    strict, lenient = everyway(*command), everyway(*command, "--nil-matches-any", "--json")
    assert (strict.exit_code, lenient.exit_code) == codes
    assert ("Knossos" in strict.stdout) == mentions_knossos
    assert json.loads(lenient.stdout)["nil_matches_any"]


def test_a_queue_has_no_reads_of_nil(everyway, tmp_path):
    (tmp_path / "h").write_text(script("0 enqueue 1; 1 dequeue nil"))
    complaint = everyway.complaint("history", tmp_path / "h", "--object", "queue", "--nil-matches-any")
    assert "applies to reads, and a queue has none" in complaint


@pytest.mark.parametrize("comment", ["# a run", "// a run\n// of today", "/* a run */"])
@pytest.mark.parametrize("indent", [None, 2])
def test_a_comment_before_json_is_refused(comment, indent):
    with pytest.raises(UsageError, match="line 2: this is not an event"):
        read_history("h", f"\n{comment}\n{json.dumps(events(2), indent=indent)}", "cas-register")
