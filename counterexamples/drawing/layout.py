"""The layout of a space-time diagram: one row per step, and one column per node.

A message runs down a track beside its sender's lifeline, and crosses to the receiver in the row of its delivery. So no
two arrows share a row, every label has room above its arrow, and a delayed message has a long track. Among the messages
on one side of a lifeline, the first to arrive gets the outermost track, so that it crosses no other.

A *chip* is the box that shows a node's new state label. Sizes are in pixels. ``page/picture.js`` repeats this layout in
JavaScript, because the reader of the run page can choose other runs.
"""

import itertools
import re
from bisect import bisect_right
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Literal, NamedTuple

from attrs import evolve, field, frozen

from everyway.counterexamples.runs.call_rows import with_call_rows
from everyway.counterexamples.runs.continuation import continued
from everyway.counterexamples.runs.folding import folds
from everyway.counterexamples.runs.stopped import Stopped, dangling_messages, describe_fate, stopped_messages
from everyway.counterexamples.trace import Bar, Fate, Kind, Tone, Trace, TraceMessage, TraceStep, cite
from everyway.counterexamples.values.parts import parts_of
from everyway.counterexamples.wording.labels import describe_change
from everyway.counterexamples.wording.metrics import (
    MIN_WIDTH,
    clipped,
    common_prefix,
    shorten,
    text_width,
    without_fields,
    wrapped,
)
from everyway.counterexamples.wording.metrics import PAD as PAD
from everyway.counterexamples.wording.modelled_network import without_network_node
from everyway.counterexamples.wording.sentences import calm
from everyway.support.naming import enumerated

from .annotations import step_notes
from .time_rules import LABEL_HEIGHT, RULE_HEIGHT, TimeRule, time_rules

ROW_HEIGHT = 44.0
"""The height of a row, unless its text needs more."""
_MAX_TIME_CHARACTERS = 9
"""The length of a time that fits on one line below the number of a step."""
STORY_WIDTH = 324.0
"""The width of the column of step descriptions."""
CHIP_SIZE = 12.0
LABEL_SIZE = 11.5
STORY_SIZE = 12.5
SMALL_SIZE = 11.0
CHIP_HEIGHT = 22.0
"""The height of a chip."""
MIN_CHIP_GAP = 6.0
DOT_RADIUS = 5.0
"""The radius of the dot for a step that does not change its node's label."""
TRACK_SPACING = 5.0
"""From one track to the next."""
SPECIFICATION_WIDTH = 216.0
"""The width of the column of the specification's states."""
CHANGES_WIDTH = 550.0
"""The width of the column of changed fields, in systems without nodes."""
MAX_CHIP_WIDTH, MAX_LABEL_WIDTH = 204.0, 290.0
MAX_WRITES_WIDTH = 354.0
WRITES_HEADING, EDITS_HEADING = "shared variables", "what changed"
MIN_COLUMN_GAP = 104.0
STOPPED_HEIGHT = 29.0
"""The height of the line for messages that never arrive."""
DIVIDER_HEIGHT = 28.0
"""The height of the line between a run and its continuation."""
LINE_HEIGHT = 14.0
"""The height of a line of small text."""
_MAX_ROW_LINES = 6
"""The maximum number of lines that describe a step."""
_MAX_START_VALUES = 16
"""The maximum number of initial values that are listed; the rest are counted."""
_MAX_UNDELIVERED = 3
"""The maximum number of undelivered messages that are listed; the rest are counted."""


class Mark(NamedTuple):
    """The symbol of a step on its node's lifeline: a chip with the new state, or a dot."""

    row: int
    """The row of its step; 0 for an initial state."""
    node: str
    text: str
    """Empty for a dot."""
    tone: Tone
    title: str
    is_crash: bool = False
    is_blamed: bool = False

    @property
    def half_width(self) -> float:
        """How far it extends to either side of the lifeline."""
        icon, ring = 13 * self.is_crash, 4 * self.is_blamed
        width = text_width(self.text, CHIP_SIZE, bold=True) + 18 + icon if self.text else 2 * DOT_RADIUS
        return width / 2 + ring


class Route(NamedTuple):
    """The path of a message: down a track beside its sender's lifeline, then across to its receiver."""

    message: TraceMessage
    sent: int
    """The row in which it was sent; 0 if it was in flight at the start."""
    end: int
    """The row in which it arrived or was lost."""
    side: Literal[-1, 1]
    """The side of the sender's lifeline that its track is on: -1 is left, 1 is right."""
    track: int
    """0 is the track next to the lifeline."""
    label: str = ""
    """The text on the arrow."""
    fate: str = ""
    """If it never reached its receiver: the word for that, such as "lost"."""

    @property
    def is_lost(self) -> bool:
        """Whether it never reached its receiver."""
        return self.message.fate in (Fate.LOST, Fate.TOO_LATE)


class Segment(NamedTuple):
    """A piece of a lifeline between two changes of state."""

    node: str
    first: int
    last: int
    """The rows in which it begins and ends; 0 is above the first."""
    tone: Tone
    is_up: bool
    is_paused: bool = False


class PartitionSide(NamedTuple):
    """Neighbouring nodes that are on the same side of a partition."""

    nodes: tuple[str, ...]
    side: int
    first: int
    last: int
    """The first and the last row of the partition."""
    members: tuple[str, ...] = ()
    """All nodes on this side, including those in other columns."""


@frozen(eq=False, repr=False)
class Layout:
    """The positions and texts of all elements of a diagram."""

    trace: Trace
    width: float
    columns: Mapping[str, float]
    marks: tuple[Mark, ...]
    routes: tuple[Route, ...]
    segments: tuple[Segment, ...]
    partition_sides: tuple[PartitionSide, ...]
    story: tuple[tuple[str, ...], ...]
    """Each step as a sentence, in lines."""
    times: tuple[str, ...]
    """The time of each step; empty if it is unknown or equal to that of the previous step."""
    changes: tuple[tuple[str, ...], ...]
    """In a system without nodes: the initial state, then the changes of each step, in lines."""
    undelivered: tuple[str, ...]
    """The messages still in flight at the end, in lines."""
    folds: tuple[range, ...] = ()
    """The ranges of steps that are collapsed into one row each; see ``folding.py``."""
    sources: tuple[tuple[str, ...], ...] = ()
    """The source line of each step of production code, and in a picture its deciding conditions, in lines."""
    writes: tuple[tuple[str, ...], ...] = ()
    """The fields that each step changed and the shared variables that it wrote, in lines."""
    stopped: tuple[Stopped, ...] = ()
    """The messages that are drawn although they never arrive; each group has a line below its step's row."""
    notes: Mapping[int, Sequence[str]] = field(factory=dict)
    """The note below each marked step, in lines."""
    continued_after: int | None = None
    """The length of the counterexample, if further steps show what happens next."""
    rules: Mapping[int, TimeRule] = field(factory=dict)
    """In a picture of a timed run, the rule above each step before which time advances."""
    rows: tuple[int, ...] = field(init=False)
    """The row of each step, by step number."""

    @rows.default
    def _count_rows(self) -> tuple[int, ...]:
        folded = {number for fold in self.folds for number in fold[1:]}
        folded |= _silent_steps(self.trace) - {fold[0] for fold in self.folds}
        numbers = range(1, len(self.trace.steps) + 2)
        return tuple(itertools.accumulate((number not in folded for number in numbers), initial=0))

    @cached_property
    def _edges(self) -> tuple[float, ...]:
        """The distance from the top to the upper edge of each row, from the start's to the one after the last."""
        heights = [max(ROW_HEIGHT, LINE_HEIGHT * len(self.changes[0]) + 16 if self.changes else 0)]
        first = 0.0 if self.has_start else -ROW_HEIGHT
        heights[0] += self._room_below(0) + self._rule_height(0)
        is_spacious = any(self.sources) or any(step.edits for step in self.trace.steps)
        for step in self.shown():
            at = 0 if isinstance(step, range) else step.number
            lines = 0
            if at:
                texts = (
                    self.story[at - 1] + self.sources[at - 1],
                    self.writes[at - 1],
                    *self.changes[at : at + 1],
                )
                lines = max(map(len, texts))
            height = max(ROW_HEIGHT, LINE_HEIGHT * lines + (10 if is_spacious else 2))
            heights.append(height + (self._room_below(at) if at else 0) + self._rule_height(len(heights)))
        return tuple(itertools.accumulate([*heights, ROW_HEIGHT], initial=first))

    def _room_below(self, number: int) -> float:
        """Return the height of what stands below a step: labels, a note, messages that never arrive, the divider."""
        note = LINE_HEIGHT * (len(self.notes[number]) + 1) if number in self.notes else 0
        divider = DIVIDER_HEIGHT if number == self.continued_after else 0
        labels = LABEL_HEIGHT * len(self.bars_from(number))
        return labels + max(note, STOPPED_HEIGHT * len(self.stopped_after(number))) + divider

    def bars_from(self, number: int) -> list[Bar]:
        """Return the bars whose labels stand below a step, because it starts them and is not folded."""
        bars = [bar for bar in self.trace.bars if bar.first == number]
        return [] if bars and any(number in fold for fold in self.folds) else bars

    def _rule_height(self, row: int) -> float:
        """Return the height of the rule with which a row ends; 0 if it has none."""
        return RULE_HEIGHT if bisect_right(self.rows, row) in self.rules else 0

    def stopped_after(self, number: int) -> list[Stopped]:
        """Return the messages that never arrive and are drawn below a step."""
        return [group for group in self.stopped if group.step == number]

    def side_of(self, group: Stopped) -> Literal[-1, 1]:
        """Return the direction in which messages that never arrive leave their sender: -1 is left, 1 is right."""
        return 1 if self.columns[group.receivers[0]] >= self.columns[group.sender] else -1

    def shown(self, *, with_silent: bool = False) -> Iterator[TraceStep | range]:
        """Yield the content of each row: a step, or the range of a fold. ``with_silent`` adds those without a row."""
        first = {fold[0]: fold for fold in self.folds}
        silent = _silent_steps(self.trace).difference(*self.folds) if with_silent else ()
        for step in self.trace.steps:
            if step.number in first:
                yield first[step.number]
            elif self.rows[step.number] > self.rows[step.number - 1] or step.number in silent:
                yield step

    @property
    def top(self) -> float:
        """The y coordinate of the top of the first row, below the column headings."""
        return 48.0 if self.columns or self.trace.shadow else 0.0

    @property
    def has_start(self) -> bool:
        """Whether there is a row for the start, above the first step."""
        return any(mark.row == 0 for mark in self.marks) or bool(self.changes) or bool(self.trace.shadow)

    def y(self, row: float) -> float:
        """Return the y coordinate of the middle of a step's row. The start is step 0; fractions lie between rows."""
        near = round(row)
        upper, lower = self._edges[self.rows[near] : self.rows[near] + 2]
        lower -= self._room_below(near) + self._rule_height(self.rows[near])
        return self.top + upper + (lower - upper) * (row - near + 0.5)

    def below(self, number: int) -> float:
        """Return the y coordinate at which the lines below a step begin, after the labels of bars."""
        return self.above_rule(number) - self._room_below(number) + LABEL_HEIGHT * len(self.bars_from(number))

    def above_rule(self, number: int) -> float:
        """Return the y coordinate at which the rule below a step begins; without one, that of ``bottom``."""
        return self.bottom(number) - self._rule_height(self.rows[number])

    def bottom(self, number: int) -> float:
        """Return the y coordinate of the lower edge of a step's row, with the lines below it."""
        return self.top + self._edges[self.rows[number] + 1]

    @property
    def end(self) -> float:
        """The y coordinate of the bottom of the last row."""
        return self.bottom(len(self.trace.steps))

    @property
    def lanes(self) -> tuple[float, float]:
        """The left and right edge of the area with the nodes' columns."""
        right = self.width - PAD - (SPECIFICATION_WIDTH + PAD if self.trace.shadow else 0)
        return PAD + STORY_WIDTH, right - _writes_width(self.writes)

    def track_x(self, route: Route) -> float:
        """Return the x coordinate of a message's track. A message to its own sender is routed around the chips."""
        node = route.message.sender
        inner = 7.0
        if node == route.message.to:
            inner = 9 + max((mark.half_width for mark in self.marks if mark.node == node), default=DOT_RADIUS)
        return self.columns[node] + route.side * (inner + TRACK_SPACING * route.track)


def lay_out(trace: Trace, *, is_folded: bool = True, dangling: Sequence[Stopped] = ()) -> Layout:
    """Return the layout of a trace. If ``is_folded``, a long run is folded.

    The ``dangling`` messages replace the ``stopped_messages``, and their labels get room between the lifelines.
    """
    folded = folds(trace) if is_folded else ()
    hidden = {number for fold in folded for number in fold}
    nodes = [lifeline.node for lifeline in trace.lifelines]
    found = tuple(route for route in routes(trace.messages, nodes, trace.steps) if route.end not in hidden)
    if trace.call_rows is not None:
        found = tuple(route for route in found if route.message.number not in trace.call_rows.silent_answers)
    marks = _marks(trace)
    columns, right = _columns(trace, nodes, marks, found, dangling)
    width = right + (0 if nodes else CHANGES_WIDTH) + (SPECIFICATION_WIDTH + PAD if trace.shadow else 0) + PAD
    writes = tuple(
        tuple(line for one in (*step.edits, *step.writes) if nodes for line in write_lines(one))
        for step in trace.steps
    )
    width = max(width + _writes_width(writes), MIN_WIDTH)
    rowless = hidden | _silent_steps(trace)
    stopped = tuple(group for group in dangling or stopped_messages(trace) if group.step not in rowless)
    left = _undelivered(trace, {number for group in stopped for number in group.messages})
    return Layout(
        trace,
        width,
        columns,
        tuple(mark for mark in marks if mark.row not in rowless),
        found,
        tuple(_segments(trace, marks)),
        tuple(_partition_sides(trace, nodes)),
        tuple(_lines(step.description, STORY_WIDTH - 46) for step in trace.steps),
        tuple(format_times(trace, hidden)),
        () if nodes else tuple(_changes(trace)),
        tuple(wrapped(left, SMALL_SIZE, width - 2 * PAD)) if left else (),
        folded,
        tuple(
            tuple(wrapped(step.source, SMALL_SIZE, STORY_WIDTH - 46)) if step.source else ()
            for step in trace.steps
        ),
        writes,
        stopped,
    )


def _silent_steps(trace: Trace) -> frozenset[int]:
    return trace.call_rows.silent if trace.call_rows else frozenset()


def lay_out_picture(trace: Trace) -> Layout:
    """Return the layout of a trace with all that a picture adds: its continuation, notes and dangling messages."""
    notes = step_notes(trace)
    whole = evolve(without_network_node(continued(trace)), marked=tuple(sorted(notes)))
    dangling = dangling_messages(whole)
    whole = with_call_rows(whole, length=len(trace.steps))
    layout = lay_out(whole, dangling=dangling)
    note_width = STORY_WIDTH - 56 if trace.lifelines else STORY_WIDTH + CHANGES_WIDTH / 2
    unchanged = _unchanged_values(layout.trace)
    marks = (
        mark._replace(is_blamed=mark.row in notes if mark.row else mark.node in unchanged)
        for mark in layout.marks
    )
    return evolve(
        layout,
        marks=tuple(marks),
        sources=tuple(
            source + _conditions(trace, step)
            for source, step in zip(layout.sources, whole.steps, strict=True)
        ),
        notes={number: wrapped(note, LABEL_SIZE, note_width) for number, note in notes.items()},
        continued_after=len(trace.steps) if len(whole.steps) > len(trace.steps) > 0 else None,
        rules=time_rules(whole, layout.times, {number for fold in layout.folds for number in fold}),
    )


def _conditions(trace: Trace, step: TraceStep) -> tuple[str, ...]:
    """Return a step's deciding conditions and source lines. The library's steps explain themselves in words."""
    if step.deciding and trace.is_narrated:
        return ()
    texts = [condition.located for condition in step.deciding]
    if step.lines and not (step.is_ignored and step.deciding):
        texts.insert(0, cite(step.main_lines or step.lines))
    return tuple(
        line for text in texts for line in clipped(text, SMALL_SIZE, STORY_WIDTH - 46, _MAX_ROW_LINES)
    )


def dangling_label(group: Stopped) -> str:
    """Return the text above messages that never arrive. A long one loses fields of the message, not its fate."""
    return group._replace(label=shorten(group.label, LABEL_SIZE, MAX_LABEL_WIDTH)).text


def write_lines(text: str) -> list[str]:
    """Return a change or a write as the lines of its column."""
    return wrapped(text, STORY_SIZE, MAX_WRITES_WIDTH, bold=True)


def writes_heading(traces: Iterable[Trace]) -> str:
    """Return the heading of the column to the right of the nodes."""
    return EDITS_HEADING if any(step.edits for trace in traces for step in trace.steps) else WRITES_HEADING


def _writes_width(writes: Sequence[Sequence[str]]) -> float:
    """Return the width of the column of shared variables with its margin; 0 if no step writes one."""
    widths = [text_width(line, STORY_SIZE, bold=True) for lines in writes for line in lines]
    return max(*widths, text_width(WRITES_HEADING, 13, bold=True)) + 2 * PAD if widths else 0.0


def routes(
    messages: Sequence[TraceMessage], nodes: Sequence[str], steps: Sequence[TraceStep] = ()
) -> tuple[Route, ...]:
    """Return the routes of all messages that are delivered or lost during the run."""
    place = {node: position for position, node in enumerate(nodes)}
    # Routes are placed from the last to the first, so a track is free up to the start of its latest route.
    free_until: dict[tuple[str, int, int], int] = {}
    found = []
    ended = [(message.delivered_by or message.lost_by or 0, message) for message in messages]
    for end, message in sorted(ended, key=lambda one: -one[0]):
        sent = message.copied_by or message.sent_by
        if not end or end == sent:  # an answer that nobody waits for is never in flight
            continue
        side: Literal[-1, 1] = 1 if place[message.to] >= place[message.sender] else -1
        track = 0
        while free_until.get((message.sender, side, track), end) < end:
            track += 1
        free_until[message.sender, side, track] = sent
        found.append(Route(message, sent, end, side, track, fate=describe_fate(message, steps)))
    return tuple(_with_labels(sorted(found, key=lambda route: route.end)))


def _with_labels(found: Sequence[Route]) -> Iterator[Route]:
    """Yield the routes with their labels. A long label loses the prefix that it shares with another."""
    prefixes = _shared_prefixes({route.message.short_label or route.message.label for route in found})
    for route in found:
        words = route.message.short_label or route.message.label
        shared_prefix = prefixes[words]
        words = without_fields(
            words, lambda text: text_width(text, LABEL_SIZE) <= MAX_LABEL_WIDTH, shared_prefix
        )
        words = shorten(words, LABEL_SIZE, MAX_LABEL_WIDTH, beside=shared_prefix)
        if route.is_lost:
            words += f" {route.fate}"
        elif route.message.copy_of is not None:
            words += " (duplicate)"
        yield route._replace(label=words)


def _shared_prefixes(labels: set[str]) -> dict[str, str]:
    """Return the longest prefix that each label shares with another. That other is adjacent in sorted order."""
    prefixes = dict.fromkeys(labels, "")
    for label, following in itertools.pairwise(sorted(labels)):
        prefixes[following] = common_prefix(label, following)
        prefixes[label] = max(prefixes[label], prefixes[following], key=len)
    return prefixes


def _mark_text(step: TraceStep, trace: Trace) -> str:
    if step.crashed:
        return crash_label(step, trace)
    return ", ".join(filter(None, [step.label, "paused"])) if step.paused else step.label


def _marks(trace: Trace) -> list[Mark]:
    """Return a mark for each step of a node, and for initial states that are blamed, differ or are all there is."""
    blamed = trace.rings - trace.variable_rings
    chips = {step.node for step in trace.steps if step.label or step.chip or step.crashed}
    marks = []
    word = dict(trace.initial)
    unchanged = _unchanged_values(trace)
    for lifeline in trace.lifelines:
        is_blamed = (0, lifeline.node) in blamed
        if lifeline.node in unchanged:
            first, is_blamed = unchanged[lifeline.node], True
        elif not trace.steps or (is_blamed and lifeline.node not in chips):
            first = trace.initial[lifeline.node]
        elif lifeline.node in trace.initial_roles:
            first, is_blamed = lifeline.label, False
        else:
            continue
        title = f"{lifeline.node} starts as {first}"
        marks.append(_mark(0, lifeline.node, first, trace, title, is_blamed=is_blamed))
    for step in trace.steps:
        if step.node is None:
            continue
        title = f"{step.number}. {step.story or step.text}" + (f"; becomes {step.chip}" if step.chip else "")
        title += f"; {step.note}" if step.note else ""
        marks.append(
            _mark(
                step.number,
                step.node,
                _mark_text(step, trace),
                trace,
                title,
                is_crash=step.crashed,
                is_blamed=(step.number, step.node) in blamed,
                before=word[step.node],
            )
        )
        word[step.node] = step.label or word[step.node]
    return marks


def crash_label(step: TraceStep, trace: Trace) -> str:
    """Return the text of a crash on its lifeline, with the state that the node reached in the same step."""
    return f"{calm(step.label, trace.initial)}, crashed" if step.label and step.mark is None else "crashed"


def _unchanged_values(trace: Trace) -> dict[str, str]:
    """Return, by node, an initial value that breaks an invariant, unless a step of that node is blamed."""
    writers = {cause.node for cause in trace.blame if cause.step}
    return {
        cause.node: f"{cause.field.replace(f'{cause.node}.', '')} = {cause.value}"
        for cause in trace.blame
        if trace.steps and cause.is_compared and cause.node not in writers
    }


def _mark(
    row: int,
    node: str,
    word: str,
    trace: Trace,
    title: str,
    *,
    is_crash: bool = False,
    is_blamed: bool = False,
    before: str = "",
) -> Mark:
    tone = trace.tones.get(word, "idle")
    names = trace.initial
    beside = calm(before, names)
    is_code = row > 0 and trace.steps[row - 1].mark is not None
    text = shorten(
        word if is_code else calm(word, names), CHIP_SIZE, MAX_CHIP_WIDTH, bold=True, beside=beside
    )
    return Mark(row, node, text, tone, title, is_crash, is_blamed)


def _columns(
    trace: Trace,
    nodes: Sequence[str],
    marks: Sequence[Mark],
    found: Sequence[Route],
    dangling: Sequence[Stopped],
) -> tuple[dict[str, float], float]:
    """Return each node's x coordinate and the right edge of the last column, so that every label fits between two
    lifelines.
    """
    if not nodes:
        return {}, PAD + STORY_WIDTH
    heading = {
        lifeline.node: max(text_width(lifeline.node, 15, bold=True), text_width(lifeline.role, SMALL_SIZE))
        / 2
        for lifeline in trace.lifelines
    }
    half_width = {
        node: max(30.0, heading[node], *(m.half_width for m in marks if m.node == node)) for node in nodes
    }
    tracks = dict.fromkeys(itertools.product(nodes, (-1, 1)), 6.0)
    for route in found:
        key = (route.message.sender, route.side)
        tracks[key] = max(tracks[key], 12 + TRACK_SPACING * route.track)
    initial = dict.fromkeys(nodes, 0.0) | {mark.node: mark.half_width for mark in marks if mark.row == 0}
    # The headings share a row, and so do the initial chips. Any other chip only passes the tracks of its neighbours.
    gaps = [
        max(
            MIN_COLUMN_GAP,
            heading[a] + heading[b] + 14,
            initial[a] + initial[b] + MIN_CHIP_GAP,
            half_width[a] + tracks[b, -1],
            half_width[b] + tracks[a, 1],
        )
        for a, b in itertools.pairwise(nodes)
    ]
    place = {node: position for position, node in enumerate(nodes)}
    at = {mark.row: mark.half_width for mark in marks}
    right = half_width[nodes[-1]]
    for route in found:
        to = place[route.message.to]
        from_right = route.message.to == route.message.sender or place[route.message.sender] > to
        start = (
            at.get(route.end, DOT_RADIUS)
            if route.message.to != route.message.sender
            else half_width[route.message.to] + 12
        )
        words = start + text_width(route.label, LABEL_SIZE) + 26
        gap = to if from_right else to - 1
        if gap == len(gaps):  # to itself, in the last column
            right = max(right, words)
        else:
            near = nodes[to + 1] if from_right else nodes[to - 1]
            gaps[gap] = max(gaps[gap], words + tracks[near, -1 if from_right else 1])
    for group in dangling:
        side = 1 if place[group.receivers[0]] >= place[group.sender] else -1
        words = tracks[group.sender, side] + text_width(dangling_label(group), LABEL_SIZE) + 2 * PAD
        gap = place[group.sender] if side > 0 else place[group.sender] - 1
        if gap == len(gaps):
            right = max(right, words)
        else:
            gaps[gap] = max(gaps[gap], words)
    columns = dict(
        zip(nodes, itertools.accumulate(gaps, initial=PAD + STORY_WIDTH + half_width[nodes[0]]), strict=True)
    )
    return columns, columns[nodes[-1]] + right


def _segments(trace: Trace, marks: Sequence[Mark]) -> Iterator[Segment]:
    last = len(trace.steps) + 1
    for lifeline in trace.lifelines:
        segment = Segment(lifeline.node, 0, last, trace.tones.get(trace.initial[lifeline.node], "idle"), True)
        for mark in (mark for mark in marks if mark.node == lifeline.node and mark.row):
            step = trace.steps[mark.row - 1]
            if not (mark.text or (segment.is_paused and step.kind is not Kind.EXPIRY)):
                continue
            yield segment._replace(last=mark.row)
            tone = mark.tone if mark.text and not (mark.is_crash or step.paused) else segment.tone
            segment = segment._replace(
                first=mark.row, tone=trace.tones.get(step.label, tone) if step.paused else tone
            )
            if step.kind is not Kind.EXPIRY:  # a deadline also passes while its maker is down or paused
                segment = segment._replace(is_up=not mark.is_crash, is_paused=step.paused)
        yield segment


def _partition_sides(trace: Trace, nodes: Sequence[str]) -> Iterator[PartitionSide]:
    opened: TraceStep | None = None
    for step in [*trace.steps, None]:
        is_end = step is None or (step.kind.effects.changes_links and not step.link)
        if opened is not None and is_end:
            side = {node: number for number, group in enumerate(opened.sides) for node in group}
            last = len(trace.steps) if step is None else step.number - 1
            for number, group in itertools.groupby(nodes, key=lambda node: side.get(node, -1)):
                yield PartitionSide(tuple(group), number, opened.number, last, opened.sides[number])
        if is_end:
            opened = step if step is not None and step.sides else None


def format_times(trace: Trace, hidden: Container[int] = ()) -> Iterator[str]:
    """Yield the time of each step; empty if it is unknown, or equal to that of a previous step that is shown."""
    before = None
    for step in trace.steps:
        yield "" if step.time is None or step.time == before else trace.time_format(step.time)
        before = None if step.number in hidden else step.time


def time_lines(time: str) -> list[str]:
    """Return the lines of a time below the number of a step. A long time has a line for each unit."""
    return [time] if 0 < len(time) <= _MAX_TIME_CHARACTERS else re.findall(r"\S+ \S+", time)


def start_values(trace: Trace) -> list[str]:
    """Return the initial values of a system without nodes, first those that the promise reads; in one text if short."""
    parts = sorted(parts_of(trace.states[0]), key=lambda part: part[0] not in trace.read)
    line = ", ".join(f"{name} {value}".strip() for name, value in parts)
    if text_width(line, STORY_SIZE) <= CHANGES_WIDTH - 10:
        return [line]
    values = [f"{name} = {value}" if name else value for name, value in parts]
    more = len(values) - _MAX_START_VALUES
    return [*values[:_MAX_START_VALUES], f"and {more} more"] if more > 1 else values


def _changes(trace: Trace) -> Iterator[tuple[str, ...]]:
    start: list[str] = []
    for value in start_values(trace):
        if start and text_width(f"{start[-1]}, {value}", STORY_SIZE) <= CHANGES_WIDTH - 10:
            start[-1] += f", {value}"
        else:
            start += _lines(value, CHANGES_WIDTH - 10)
    yield tuple(start)
    for step in trace.steps:
        words = step.edits or [describe_change(one.field, one.before, one.after) for one in step.changes]
        lines = wrapped(", ".join(words) or "nothing changes", STORY_SIZE, CHANGES_WIDTH - 10, bold=True)
        if len(lines) > 1:  # one change in each line
            lines = [
                line for one in words for line in wrapped(one, STORY_SIZE, CHANGES_WIDTH - 10, bold=True)
            ]
        yield tuple(lines)


def _lines(words: str, width: float) -> tuple[str, ...]:
    """Wrap text into the lines of one row, truncating the rest."""
    return tuple(clipped(words, STORY_SIZE, width, _MAX_ROW_LINES))


def _undelivered(trace: Trace, drawn: Container[int]) -> str:
    """Describe the messages that were still in flight at the end of the run, except those that are drawn."""
    parts = []
    cut_off = "Cut off" if any(step.link for step in trace.steps) else "Cut off by the partition"
    for fate, where in ((Fate.IN_FLIGHT, "Still in flight"), (Fate.CUT_OFF, cut_off)):
        names = [
            f"{m.short_label or m.label} from {m.sender} to {m.to}"
            for m in trace.messages
            if m.fate is fate and m.number not in drawn
        ]
        more = [f"{len(names) - _MAX_UNDELIVERED} more"] if len(names) > _MAX_UNDELIVERED else []
        if names:
            parts.append(f"{where}: {enumerated([*names[:_MAX_UNDELIVERED], *more])}.")
    return " ".join(parts)
