"""Reuses an actor's reactions across schedules.

A deterministic actor is a function from the answers that it has received to the requests that it sends. Most schedules
differ only in the order of requests, so each actor sees few different histories. Its reactions are kept in a trie, and
a process is forked only for a history that is new. The servers still execute every request of every schedule.

A reaction is trusted once two processes have produced it, which is also what detects a nondeterministic actor.
"""

from pathlib import Path

from attrs import define, field

from ..errors import DivergedError
from ..events import CallSite
from .process import ActorProcess, ActorReaction, Launcher, Stimulus

MAX_CACHE_BYTES = 16 << 20
_NODE_BYTES = 800


@define
class _Node:
    reaction: ActorReaction | None = None
    is_confirmed: bool = False
    children: dict[Stimulus, _Node] = field(factory=dict)


class ReactionCache:
    """The tries of all actors. It is switched off for good when an actor changes anything outside the servers."""

    def __init__(self, *, is_enabled: bool) -> None:
        self.is_enabled = is_enabled
        self.saw_effects = self.was_used = False
        self.size = self.forks = 0
        self._roots: dict[tuple[Path, int], _Node] = {}

    def root(self, zygote: Path, seed: int) -> _Node:
        """Return the trie of the actor that has this fork server and this seed."""
        if self.size > MAX_CACHE_BYTES:
            self.clear()
        return self._roots.setdefault((zygote, seed), _Node())

    def clear(self) -> None:
        """Forget all reactions."""
        self._roots, self.size = {}, 0


class CachedProcess:
    """Behaves like an ``ActorProcess``, but forks one only when the cache has no answer.

    Args:
        cache: shared by all schedules of a worker.
        launcher: how to fork.
        name: the actor.
        seed: identifies the actor and how often it has restarted.
        is_fresh: whether to run a process in any case, without comparing it with the cache.
        reuses: whether the cache may answer; if not, it is only compared.
        finds_sources: whether the process notes its source lines.
    """

    def __init__(
        self,
        cache: ReactionCache,
        launcher: Launcher,
        name: str,
        seed: int,
        *,
        is_fresh: bool,
        reuses: bool,
        finds_sources: bool,
    ) -> None:
        self._cache, self._launcher, self._name, self._seed = cache, launcher, name, seed
        self._reuses, self._finds_sources = reuses and cache.is_enabled, finds_sources
        self._node = None if is_fresh else cache.root(launcher.zygote, seed)
        self._skipped: list[tuple[Stimulus, _Node]] = []
        self._process: ActorProcess | None = None

    def react(self, stimulus: Stimulus, give_up: float) -> ActorReaction:
        """See ``ActorProcess``. Raises ``DivergedError`` if a process contradicts the cache."""
        if self._node is None:
            return self._run(stimulus, _Node(), give_up)
        node = self._node = self._node.children.setdefault(stimulus, _Node())
        if self._process is None and node.is_confirmed and self._reuses and not self._cache.saw_effects:
            assert node.reaction is not None
            self._cache.was_used = True
            self._skipped.append((stimulus, node))
            return node.reaction
        while self._skipped:
            self._run(*self._skipped.pop(0), give_up)
        return self._run(stimulus, node, give_up)

    def _run(self, stimulus: Stimulus, node: _Node, give_up: float) -> ActorReaction:
        if self._process is None:
            self._cache.forks += 1
            self._process = ActorProcess(
                self._launcher, self._name, self._seed, finds_sources=self._finds_sources
            )
        reaction = self._process.react(stimulus, give_up)
        self._cache.saw_effects |= bool(self._process.page.has_effects)
        if node.reaction is None:
            node.reaction = reaction
            self._cache.size += (
                _NODE_BYTES + len(stimulus.data or b"") + sum(len(data) for _, data in reaction.sent)
            )
        elif node.reaction == reaction:
            node.is_confirmed = True
        else:
            self._cache.clear()
            raise DivergedError(
                f"after the same answers, {self._name} did something else, such as sending another header"
            )
        return reaction

    def call_site(self, connection: int) -> CallSite:
        """See ``ActorProcess``."""
        return self._process.call_site(connection) if self._process else CallSite()

    def kill(self) -> None:
        """Kill the process, if there is one."""
        if self._process is not None:
            self._process.kill()
            self._process = None
