"""The journal of an automatic search: its results on disk, so that it can be resumed after Ctrl-C or a crash.

The next check depends only on the results of earlier ones. A resumed search therefore starts from the beginning and
takes each result from the journal. Checks that found a violation run again, because counterexamples are not stored.
Results that the plan does not ask for, such as those of an earlier release, are added as evidence.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from attrs import define, evolve, field
lazy from filelock import FileLock

from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.planning.requests import Request
from everyway.explorer.automatic.frontier.space.axes import COPIES, Axis, axes_of, with_copies_axis
from everyway.explorer.automatic.frontier.space.configurations import (
    Configuration,
    ConfigurationSpace,
    is_unlimited,
)
from everyway.explorer.check import Check
from everyway.explorer.control.check_limits import limiting_cpu
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engines.tables.checkpoints.checkpoint import LOCK, lock_folder
from everyway.explorer.engines.tables.checkpoints.identity import budgets, changed_setting
from everyway.explorer.mistakes.vacuity import constraint_assumptions
from everyway.explorer.provenance.corrections import REVISION, corrections_since
from everyway.explorer.provenance.provenance import (
    RESTARTED,
    FolderInUseError,
    OutdatedError,
    Provenance,
    announce_restart,
    model_changed,
)
from everyway.explorer.provenance.stored_request import StoredRequest
from everyway.explorer.provenance.stored_timeouts import in_present_terms, with_stored_timeouts
from everyway.explorer.verdict import Outcome, Verdict
from everyway.inspection.inputs import merge_inputs, recording_inputs
from everyway.language import EverywayError, Faults, System, UsageError
from everyway.language.arguments import with_parameters
from everyway.language.transition_system import fault_budgets, model_of
from everyway.support.input_files import parse_json, read_lines
from everyway.support.output_files import write_file

from .check_key import CheckKey, SearchKind
from .journal_migration import migrate_levels, without_switches
from .stored_results import from_stored, is_storable, to_stored

FORMAT = "everyway-climb/14"
READABLE = (FORMAT, *(f"everyway-climb/{version}" for version in range(13, 0, -1)))
"""The formats that can be continued. Format 1 has only the sources of its provenance; 1 and 2 have no work counts.
Formats 1 to 3 have neither unlimited faults nor checks with a work limit. Formats 1 to 4 have neither the reads of the
promises nor results of the reduced search. Formats 1 to 5 lack the faults of witnesses and the novelty searches.
Formats 1 to 6 have other axes; see ``journal_migration.py``. Formats 1 to 7 do not say what a finding rests on, or
what kept growing. Formats 1 to 8 have no checks within a bound. Formats 1 to 9 describe the waits beyond a bound only
in words, and have text as keys. Format 10 has early heals only in words, so a correction drops its passes at a
bound. Formats 1 to 11 have no promises with a deadline. Formats 1 to 12 have an axis for each switch, and say
neither which promises a finding concerns nor which steps an outage causes. Formats 1 to 13 have no searches after the
last fault."""
WITHOUT_SWITCH_AXES = (FORMAT, "everyway-climb/13")
WITH_CONSTRAINT_ASSUMPTIONS = (*WITHOUT_SWITCH_AXES, "everyway-climb/12", "everyway-climb/11")
WITH_PRESENT_PLAN = (
    *WITH_CONSTRAINT_ASSUMPTIONS,
    "everyway-climb/10",
    "everyway-climb/9",
    "everyway-climb/8",
)
WITH_PRESENT_AXES = (*WITH_PRESENT_PLAN, "everyway-climb/7")
NAME = "climb.jsonl"
"""The journal file. Its first line describes the search; every other line has a result, or the inputs of a check."""
NOT_REPRODUCIBLE = (StopReason.MAX_SECONDS, StopReason.MAX_MEMORY, StopReason.INTERRUPT)
"""Stop reasons that are not reproducible. Such results are not stored."""
RERUN_STATES, RERUN_STATES_AFTER_UPGRADE = 5_000, 50_000
"""On resuming, the smallest stored checks run again, up to this many states in all, to compare their results."""
RERUN_CPU_SECONDS = 10
"""The safety limit of each of them."""


def requested(folder: Path) -> StoredRequest | None:
    """Return the stored request of the search in a folder; None if the folder has no journal.

    Raises ``UsageError`` if the journal cannot be read.
    """
    if not (folder / NAME).exists():
        return None
    return StoredRequest.read(_read(_current_folder(folder))[0])


def check_to_resume(check: Check, folder: Path) -> Check:
    """Return the check with which the search in a folder continues. It may have the timeouts of an earlier release."""
    written = _read(_current_folder(folder))[0]
    if written["format"] not in READABLE:
        return check
    try:
        return with_stored_timeouts(
            check, written["of"], Provenance.read(written).revision, has_verdicts=True
        )
    except LookupError, TypeError:
        raise _damaged(folder) from None


@define
class Journal:
    """Stores the results of a search in a folder, which stays locked until the journal is closed.

    Args:
        folder: the folder, which is created if necessary.
        check: the first check of the search.
        resumes: continue the search in the folder instead of starting a new one.
        request: any JSON data that describe how the search was started; ``requested`` returns them.
        max_memory: the memory limit, in bytes, for the stored checks that are run again.

    Raises ``UsageError`` if the folder is not writable, or not empty for a new search. When resuming, raises it if the
    folder has no journal, the journal is of another search, or the model has changed.
    """

    folder: Path
    check: Check
    resumes: bool = False
    request: Mapping[str, Any] = field(factory=dict)
    max_memory: int | None = None
    problem: str = field(init=False, default="")
    """Why results were not used or not stored; empty if all were."""
    has_other_plan: bool = field(init=False, default=False)
    """Whether a release with another plan wrote it, so that few of its checks will be asked for."""
    _repeated: CheckKey | None = field(default=None, init=False)
    """A small check that runs again after an upgrade, so that it reports the slips which this version finds."""
    _taken: set[CheckKey] = field(init=False, factory=set)
    """The keys of the results that the search has."""
    _lock: "FileLock" = field(init=False)  # noqa: UP037 - attrs would trigger the lazy import
    _results: dict[CheckKey, CheckResult] = field(init=False, factory=dict)
    _provenance: Provenance = field(init=False)
    _axes: Sequence[Axis] = field(init=False)

    def __attrs_post_init__(self) -> None:
        self._provenance = Provenance.of(self.check.system, self.check.properties)
        self._axes = with_copies_axis(axes_of(self.check.system), self.check.system)
        if self.resumes:
            self.folder = _current_folder(self.folder)
        self._lock_folder()
        try:
            self._open()
        except OSError as error:
            self.close()
            raise self._unwritable(error) from error
        except BaseException:
            self.close()
            raise

    def _lock_folder(self) -> None:
        try:
            self.folder.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise self._unwritable(error) from error
        self._lock = lock_folder(self.folder)

    def _unwritable(self, error: OSError) -> UsageError:
        return UsageError(f"cannot keep checkpoints in {self.folder}: {error.strerror}.")

    def _open(self) -> None:
        settings = self.check.as_json()
        head = {
            "format": FORMAT,
            "of": {name: settings[name] for name in ("model", "bounds")},
            "bound": settings["bound"],
            "promises": [prop.name for prop in self.check.properties],
            "axes": [[axis.name, axis.last_sampled + 1, axis.usual] for axis in self._axes],
            "request": dict(self.request),
        }
        if self.resumes:
            written, *lines = _read(self.folder)
            head["request"] = written.get("request", {})
            try:
                self._load(written, lines, head)
            except OutdatedError as reason:
                self.problem, self._results = announce_restart(self.folder, reason), {}
                self.close()
                self.folder /= RESTARTED
                self._lock_folder()
        elif any(path.name != LOCK for path in self.folder.iterdir()):
            raise FolderInUseError(self.folder, "is not empty")
        head["provenance"] = self._provenance.to_stored()
        # Rewrite the file, which removes a truncated last line.
        results = ([key.to_stored(), to_stored(result)] for key, result in self._results.items())
        write_file(self.folder / NAME, "".join(map(_line, [head, *results])))

    def _load(self, written: Mapping[str, Any], lines: Sequence[Any], head: Mapping[str, Any]) -> None:
        """Load the stored results that are still valid. Raises ``UsageError`` or ``OutdatedError``."""
        if written["format"] not in READABLE:
            raise OutdatedError(f"it has the format {written['format']} of another version of everyway")
        try:
            then, now = Provenance.read(written), self._provenance
            for line in lines:
                if isinstance(line, dict):
                    merge_inputs(then.inputs, line["inputs"])
                else:
                    self._results[CheckKey.from_stored(line[0])] = from_stored(line[1])
        except LookupError, TypeError, ValueError, SyntaxError:
            raise _damaged(self.folder) from None
        self.has_other_plan = written["format"] not in WITH_PRESENT_PLAN
        has_present_axes = written["format"] in WITH_PRESENT_AXES
        written = {**written, "of": in_present_terms(written["of"], then.revision, self.check.system)}
        is_upgraded = then.build != now.build
        is_same = all(written[name] == head[name] for name in ("of", "promises"))
        if (
            written["of"]["model"]["title"] != head["of"]["model"]["title"]
            or budgets(written["of"]) != budgets(head["of"])
            or written.get("bound", {}) != head["bound"]
            or not (is_same or is_upgraded)
        ):
            raise UsageError(f"{self.folder} holds a search of another model, or of other promises.")
        then.require_unchanged(now, self.folder)
        for correction in corrections_since(then.revision, self.check.system, self.check.properties):
            raise OutdatedError(f"an earlier version of everyway wrote it, and {correction.reason}")
        if written["format"] not in WITHOUT_SWITCH_AXES:
            written["axes"], self._results = without_switches(
                written.get("axes"), self._results, self._axes, model_of(self.check.system)
            )
        if (
            written["promises"] != head["promises"]
            or changed_setting(written["of"], head["of"])
            or list(written["of"]["model"]["parameters"]) != list(head["of"]["model"]["parameters"])
            or (has_present_axes and written.get("axes") != head["axes"])
        ):
            raise OutdatedError("another version of everyway wrote it, for other promises or parameters")
        if not has_present_axes:
            self._migrate(written.get("axes"))
        levels = {key: self._levels_in(key) for key in self._results}
        if not all(map(self._is_on_axes, levels.values())):
            raise OutdatedError("another version of everyway wrote it, for other promises or parameters")
        self._drop_corrected(then.revision, levels)
        if is_upgraded or now.has_user_code:
            self._compare_results(is_upgraded=is_upgraded)
        if is_upgraded and now.has_user_code:
            self._repeated = next(self._smallest(RERUN_STATES), None)
        if written["format"] not in WITH_CONSTRAINT_ASSUMPTIONS:
            self._results = {key: self._assuming_constraint(one) for key, one in self._results.items()}
        if "provenance" not in written and now.inputs:
            raise OutdatedError(
                f"an earlier version of everyway wrote it, without a digest of {min(now.inputs)}"
            )
        if now.has_user_code:
            now.add_inputs(then.moved_inputs(now))

    def _assuming_constraint(self, result: CheckResult) -> CheckResult:
        """Add the assumption of the state constraint to a result that does not say whether its passes need it."""
        if result.coverage is None:
            return result
        passes = [Verdict(prop, Outcome.HOLDS) for prop in self.check.properties if prop.name in result.held]
        findings = (*result.coverage.findings, *constraint_assumptions(self.check.system, passes))
        return evolve(result, coverage=evolve(result.coverage, findings=findings))

    def _migrate(self, axes: Sequence[Any] | None) -> None:
        """Move the results of an earlier format to the present axes."""
        levels = {key: key.levels for key in self._results}
        migrated = migrate_levels(levels, axes, self._axes, model_of(self.check.system))
        self._results = {
            evolve(key, levels=self._stored_levels(config)): self._results[key]
            for key, config in migrated.items()
        }

    def _key(self, request: Request, skipped: frozenset[str]) -> CheckKey:
        return CheckKey.of(request, self._stored_levels(request.config), skipped)

    def _stored_levels(self, config: Configuration) -> Configuration:
        levels = zip(self._axes, config, strict=True)
        return tuple(level for axis, level in levels if level or axis.name != COPIES)

    def _levels_in(self, key: CheckKey) -> Configuration:
        omitted = [axis.usual for axis in self._axes[len(key.levels) :] if axis.name == COPIES]
        return (*key.levels, *omitted)

    def _is_on_axes(self, levels: Sequence[int]) -> bool:
        return len(levels) == len(self._axes) and all(
            level <= axis.highest for axis, level in zip(self._axes, levels, strict=True)
        )

    def _faults_at(self, levels: Sequence[int]) -> Faults:
        system, at = self.check.system, zip(self._axes, levels, strict=True)
        raised = {axis.name: axis.setting(level) for axis, level in at if axis.is_fault}
        return evolve(fault_budgets(system), **raised)

    def _drop_corrected(self, revision: int, levels: Mapping[CheckKey, Configuration]) -> None:
        """Drop the results at the sizes, faults and bounds that a correction affects; the search repeats them."""
        if revision >= REVISION:
            return
        reasons = {}
        space = ConfigurationSpace(model_of(self.check.system), tuple(self._axes), None)
        systems = {space.parameters_of(space.default): self.check.system}
        known_promises = {prop.name for prop in self.check.with_implicit_promises().properties}
        for key, level in levels.items():
            size = space.parameters_of(level)
            if size not in systems:
                systems[size] = self._system_of(with_parameters(space.model, space.subject(level)[0]))
            promises = {verdict.property.name for verdict in self._results[key].verdicts}
            for correction in corrections_since(
                revision,
                systems[size],
                self.check.properties,
                self._faults_at(level),
                has_added_bound=bool(key.bound or self.check.bound),
                has_further_promises=not promises <= known_promises,
            ):
                reasons[key] = correction.reason
                self._results.pop(key, None)
        if reasons:
            self.problem = (
                f"{len(reasons)} of the results in {self.folder} had to be checked again: an earlier version of "
                f"everyway wrote them, and {min(reasons.values())}"
            )

    def _system_of(self, model: Any) -> Any:
        """Return the system of another instance of the model, with the network and the timeouts of the search."""
        first = self.check.system
        if not isinstance(first, System):
            return model
        return System(model, timeouts=first.timeouts_argument, network=first.network, copies=first.copies)

    def _compare_results(self, *, is_upgraded: bool) -> None:
        """Run some stored checks again, and raise an error if they end differently."""
        checker = CachedChecker(self.check, tests_purity=False)
        with recording_inputs(enabled=self._provenance.has_user_code) as inputs:
            for key in self._smallest(RERUN_STATES_AFTER_UPGRADE if is_upgraded else RERUN_STATES):
                stored = self._results[key]
                # A beam may draw other states in another version, so only a complete check must match exactly.
                states = stored.states + 1 if stored.is_complete else RERUN_STATES
                limits = Limits(max_states=states, max_memory=self.max_memory)
                try:
                    faults = self._faults_at(self._levels_in(key))
                    with limiting_cpu(RERUN_CPU_SECONDS):
                        result = checker.run(
                            faults, key.skipped, key.width, limits, reduces=stored.is_reduced
                        )
                except EverywayError:
                    result = None
                if result is not None and result.stopped_by in NOT_REPRODUCIBLE:
                    break
                if result is not None and is_upgraded and stored.is_reduced:
                    result = evolve(
                        result, states=stored.states
                    )  # this version may remove more dead messages
                if (
                    result is None
                    or result.broken
                    or (stored.is_complete and _facts(result) != _facts(stored))
                ):
                    if is_upgraded:
                        raise OutdatedError(
                            "another version of everyway wrote it, and a check ends differently"
                        )
                    raise model_changed(self.folder, "its files are the same, but a check ends differently")
        self._provenance.add_inputs(inputs)

    def _smallest(self, states: int) -> Iterator[CheckKey]:
        """Yield the smallest beam searches with the default parameters: one, and more within a budget of states."""
        for key in sorted(self._results, key=lambda key: self._results[key].states):
            levels = self._levels_in(key)
            is_default = all(
                axis.is_fault or level == axis.usual for axis, level in zip(self._axes, levels, strict=True)
            )
            is_special = (
                self._results[key].max_work
                or self._results[key].effort.is_symmetric
                or self.check.time_mode.is_timed
            )
            is_plain = key.search is SearchKind.BEAM and not (is_special or is_unlimited(levels))
            if states > 0 and is_default and is_plain and not key.bound:
                yield key
                states -= self._results[key].states + RERUN_STATES // 10  # a check has a fixed cost too

    def recall(self, key: CheckKey) -> CheckResult | None:
        """Return the stored result of a check; None if there is none."""
        return self._results.get(key)

    def take(self, request: Request, skipped: frozenset[str]) -> CheckResult | None:
        """Return the stored result of a request; None if it must run."""
        key = self._key(request, skipped)
        stored = self.recall(key)
        if stored is None or (stored.is_cut and not request.is_sample and stored.max_work < request.work):
            return None
        if key == self._repeated or (request.is_continued and stored.max_work):
            return None
        if request.is_sample and (stored.coverage is None or not stored.parts_read):
            return None  # an old format. The sample shows which faults occur, and which results follow from others
        return stored

    def take_remaining(self) -> Iterator[tuple[Configuration, CheckResult]]:
        """Yield the results in which promises hold, and that the search does not have yet."""
        for key, result in self._results.items():
            if result.held and key not in self._taken and not key.bound:
                self._taken.add(key)
                yield self._levels_in(key), result

    def record(self, request: Request, skipped: frozenset[str], result: CheckResult) -> None:
        """Store the result of a check. Its inputs are always stored, since later checks reuse its cached responses."""
        key = self._key(request, skipped)
        if new := self._provenance.add_inputs(result.inputs):
            self._append({"inputs": new})
        self._taken.add(key)
        is_new = self._results.get(key) is not result
        if is_new and is_storable(result) and result.stopped_by not in NOT_REPRODUCIBLE:
            self._results[key] = result
            self._append([key.to_stored(), to_stored(result)])

    def _append(self, line: Any) -> None:
        try:
            with open(self.folder / NAME, "a", encoding="utf-8") as file:
                file.write(_line(line))
        except OSError as error:
            self.problem = f"not all results could be written to {self.folder}: {error.strerror}"

    def close(self) -> None:
        """Unlock the folder."""
        self._lock.release()


def _current_folder(folder: Path) -> Path:
    """Return the folder in which a search continues: a subfolder, if it had to restart."""
    while (folder / RESTARTED / NAME).exists():
        folder /= RESTARTED
    return folder


def _facts(result: CheckResult) -> tuple[int, bool, frozenset[str]]:
    return result.states, result.is_complete, result.held


def _line(values: Any) -> str:
    return json.dumps(values, default=sorted) + "\n"


def _read(folder: Path) -> Sequence[Any]:
    """Return the parsed lines of a journal, without a last line that a kill has truncated."""
    lines = []
    try:
        for line in read_lines(folder / NAME):
            lines.append(parse_json(line))
    except FileNotFoundError:
        raise UsageError(f"there is no checkpoint in {folder}.") from None
    except ValueError:
        pass
    if (
        not lines
        or not isinstance(lines[0], dict)
        or not str(lines[0].get("format")).startswith("everyway-climb/")
    ):
        raise _damaged(folder)
    return lines


def _damaged(folder: Path) -> UsageError:
    return UsageError(f"the checkpoint in {folder} is damaged: {NAME} cannot be read.")
