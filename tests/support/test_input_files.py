"""everyway's own files are read as editors save them, and a huge or deeply nested one is refused."""

import json
from pathlib import Path

import pytest

from everyway.support.input_files import (
    MAX_BYTES,
    MalformedFileError,
    parse_json,
    parse_toml,
    read_json,
    read_lines,
    read_toml,
)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("ending", ["\n", "\r\n", " \t\r\n", "\r"])
def test_encodings_and_line_endings(tmp_path, encoding, ending):
    def saved(*lines):
        (tmp_path / "file").write_bytes("".join(line + ending for line in lines).encode(encoding))
        return tmp_path / "file"

    assert read_lines(saved("é", "b")) == ["é", "b"]
    assert read_json(saved("{", '"é": 1}')) == {"é": 1}
    assert read_toml(saved("a = 'é'", "b = 2")) == {"a": "é", "b": 2}


def test_another_encoding_is_reported_with_its_line(tmp_path):
    (tmp_path / "file").write_bytes("a\né".encode("latin-1"))
    with pytest.raises(MalformedFileError, match="line 2 is not UTF-8"):
        read_lines(tmp_path / "file")


def test_a_huge_or_endless_file_is_refused(tmp_path):
    with (tmp_path / "huge").open("wb") as file:
        file.truncate(MAX_BYTES + 1)
    for path in filter(Path.exists, [tmp_path / "huge", Path("/dev/zero")]):
        with pytest.raises(MalformedFileError, match="larger than 16 MiB"):
            read_json(path)


@pytest.mark.parametrize(
    ("parse", "text"),
    [
        pytest.param(parse_json, "[" * 100_000, id="arrays"),
        pytest.param(parse_json, '{"]":' * 5000, id="objects"),
        pytest.param(parse_toml, "a = " + "[ # ]\n" * 5000, id="toml-arrays"),
        pytest.param(parse_toml, "a = " + "{b = " * 5000, id="inline-tables"),
        pytest.param(parse_toml, "a." * 100_000 + "a = 1", id="dotted-key"),
    ],
)
def test_deep_nesting_is_refused(parse, text):
    with pytest.raises(MalformedFileError, match="nested more than 200 levels"):
        parse(text)


def test_brackets_in_strings_and_comments_are_not_nesting():
    brackets = '"[{.' * 500
    assert parse_json(json.dumps([brackets])) == [brackets]
    text = f"# {brackets}\na = '{brackets}'\nb = {json.dumps(brackets)}\nc = '''\n{brackets}'''\n"
    assert parse_toml(f'{text}d = """\n{brackets}"""') == dict.fromkeys("abcd", brackets)
