"""The replicated state. It changes only through `apply`, which takes the log's entries in order.

**Pure.** The effect of `apply` depends only on the state and the payload. Time is the batch's timestamp, clamped so that it
never runs backwards. Randomness, hashing and time zones are resolved before the command is proposed.

**Refusals are values.** `apply` never raises for anything that a client or a damaged envelope can cause. It raises
UnknownVersionError at the entry that upgrades the cluster to a version that this release does not support (`versions.py`). An
undecodable envelope yields `malformed`; rules validate first and mutate afterwards.

**Exactly once.** An outcome is cached under (scope, key) and returned on a retry. The order of the checks in `_decide` makes a
retry safe: the cache lookup comes before the deadline, the session and the rules, all of which may have changed since the first
attempt.

**Digest.** Each entry hashes the previous digest, the index, the payload, the encoded outcomes and the archive's hash. Members
whose logs or outcomes differ have different digests from that entry on. A row that is corrupted outside `apply` affects the
digest only once an outcome depends on that row; `FrozenState.checksum` covers the rows themselves.
"""

from collections.abc import Iterable
from hashlib import blake2b

from msgspec import Struct

from deskraft.statemachine import dispatch, gates, upkeep
from deskraft.statemachine.budget import CommandBudget
from deskraft.statemachine.limits import (
    MAX_FINGERPRINT_BYTES,
    MAX_KEY_CHARS,
    MAX_SCOPE_CHARS,
    REFUSALS_KEPT_PER_SCOPE,
)
from deskraft.statemachine.outcomes import NEVER_OTHERWISE, NOT_REMEMBERED, Outcome, Remembered
from deskraft.statemachine.protocol import (
    KEEP_NODE_KEY_MS,
    Command,
    Envelope,
    Event,
    decode_batch,
    decode_envelope,
)
from deskraft.statemachine.queries import Queries
from deskraft.statemachine.snapshot import codec
from deskraft.statemachine.snapshot.codec import FrozenState, SnapshotError
from deskraft.statemachine.store.tables import (
    DIGEST_BYTES,
    ApplyContext,
    keep_class,
    key_name,
)
from deskraft.statemachine.versions import VERSIONS, encode, needed

__all__ = ["Applied", "FrozenState", "SnapshotError", "State", "restore"]

_DIGEST_PERSON = b"deskraft.entry.1"


class Applied(Struct):
    """The result of applying one entry.

    `results` holds (request_id, scope, key, outcome) for every envelope in order; an undecodable one has request_id 0. `events` holds
    (position, event) for every change in order. `work` is what the entry cost, in units of roughly a microsecond (`context.py`).
    """

    results: list[tuple[int, str, str, Outcome]]
    events: list[tuple[int, Event]]
    work: int = 0


class State(Queries):
    """The replicated state machine: the tables as of the last applied entry, and `apply` for the next entry."""

    def __init__(self, versions: range = VERSIONS) -> None:
        super().__init__()
        self.versions = versions

    def apply(self, index: int, payload: bytes) -> Applied:
        """Apply one log entry. Indexes must increase, but may have gaps: Raft entries without a batch never reach the state."""
        assert index > self.index, f"entry {index} after entry {self.index}"
        self.index = index
        self.occupancy.recent.index = self.changes.index = index
        results: list[tuple[int, str, str, Outcome]] = []
        steps = self.steps
        try:
            batch = decode_batch(payload)
        except ValueError:  # Deterministic: every member decodes the same bytes and takes this branch.
            context = ApplyContext(index, self.now_ms)
            results.append((0, "", "", context.refuse("malformed")))
        else:
            context = ApplyContext(index, max(self.now_ms, batch.stamp_ms))
            steps.begin_entry(context, len(batch.envelopes))
            self.meter.context = context if self.version >= gates.METERED_SCANS else None
            upkeep.before_commands(self, context, batch, payload)
            budget = CommandBudget(context)
            for position, data in enumerate(batch.envelopes):
                try:
                    envelope = decode_envelope(data)
                except ValueError:
                    envelope = None
                # An envelope that needs a later version than the cluster's is malformed too, because older releases cannot decode it.
                if envelope is None or needed(envelope, self.version) > self.version:
                    results.append((0, "", "", context.refuse("malformed")))
                    continue
                if not steps.command(position, envelope):
                    outcome = self._refuse_skipped(envelope, context)
                elif self.version < gates.WORK_BUDGET:
                    outcome = self._decide(envelope, context)
                else:
                    context.may_start = budget.open(bulk=dispatch.RULES[type(envelope.command)].bulk)
                    outcome = self._decide(envelope, context)
                    budget.close(len(data))
                results.append((envelope.request_id, envelope.scope, envelope.key, outcome))
        upkeep.after_commands(self, context)
        steps.end_steps()
        self.feed.extend(index, context.events)
        self.digest = self._next_digest(payload, [result[3] for result in results])
        steps.context = self.meter.context = None
        return Applied(results, context.events, context.work)

    def _refuse_skipped(self, envelope: Envelope, context: ApplyContext) -> Outcome:
        """Refuse a command that an operator skipped. Cache the refusal under its key, because a retry would crash as the command did."""
        outcome = context.refuse("malformed")
        scope, key = envelope.scope, envelope.key
        if self.remembered(scope, key) is None:
            lasting, keep_ms = keep_class(envelope.keep_ms)
            cache_record = Remembered(
                scope, key, envelope.fingerprint, lasting, self.now_ms + keep_ms, outcome
            )
            self.idempotency.remember(key_name(scope, key), cache_record)
        return outcome

    def _decide(self, envelope: Envelope, context: ApplyContext) -> Outcome:
        key = envelope.key
        scope = envelope.scope
        fingerprint = envelope.fingerprint
        if (
            not 0 < len(key) <= MAX_KEY_CHARS
            or len(scope) > MAX_SCOPE_CHARS
            or len(fingerprint) > MAX_FINGERPRINT_BYTES
        ):
            return context.refuse("malformed")
        name = key_name(scope, key)
        if name in self.idempotency.outcomes and (repeated := self.repeated(envelope, context)) is not None:
            return repeated
        now_ms = self.now_ms
        if now_ms > envelope.deadline_ms:
            return context.refuse("deadline-passed")
        if context.expiring:
            return context.refuse("busy")
        command = envelope.command
        rule = dispatch.RULES[type(command)]
        if (violation := dispatch.check_sender(self, envelope, rule)) is not None:
            return context.refuse(violation)
        lasting, keep_ms = keep_class(envelope.keep_ms)
        if lasting and self.idempotency.keys_left(scope) <= 0:
            if not self.is_exempt_from_key_limit(scope, command):
                return context.refuse("too-many-keys")
            lasting, keep_ms = False, KEEP_NODE_KEY_MS
        if dispatch.is_busy(self, context, envelope, rule):
            return context.refuse("busy")
        outcome = dispatch.run(self, context, envelope, rule)
        if (
            lasting
            and outcome.code in NEVER_OTHERWISE
            and len(self.idempotency.keys_by_scope.get(scope, ())) >= REFUSALS_KEPT_PER_SCOPE
        ):
            lasting, keep_ms = False, KEEP_NODE_KEY_MS
        if outcome.code not in NOT_REMEMBERED:
            cache_record = Remembered(scope, key, fingerprint, lasting, now_ms + keep_ms, outcome)
            self.idempotency.remember(name, cache_record)
        return outcome

    def is_exempt_from_key_limit(self, scope: str, command: Command) -> bool:
        """Return whether a command is exempt from its scope's limit of idempotency keys. Its key is then kept only for the retry window.

        Commands that do not grow the state are exempt, because they are safe to repeat. Administrators are exempt, so that
        other users cannot lock them out.
        """
        user = self.accounts.users.get(scope)
        return not dispatch.grows(command) or (user is not None and user.role == "admin")

    def repeated(self, envelope: Envelope, context: ApplyContext) -> Outcome | None:
        """Return the cached outcome of the envelope's idempotency key, `key-reused` if the request differs, or None if the key is new."""
        cached = self.idempotency.outcomes.get(key_name(envelope.scope, envelope.key))
        if cached is None:
            return None
        if cached.fingerprint == envelope.fingerprint or not envelope.fingerprint or not cached.fingerprint:
            return cached.outcome
        return context.refuse("key-reused")

    def _next_digest(self, payload: bytes, outcomes: list[Outcome]) -> bytes:
        head = self.digest + self.index.to_bytes(8, "big") + len(payload).to_bytes(8, "big")
        chain = blake2b(head, digest_size=DIGEST_BYTES, person=_DIGEST_PERSON)
        chain.update(payload)
        chain.update(encode(outcomes, self.version))
        chain.update(self.archive.mark.hash)
        return chain.digest()

    @property
    def due_ms(self) -> int | None:
        """Return the earliest timestamp at which an entry would fire a timer or do other upkeep; None if nothing is pending."""
        return upkeep.due_ms(self)

    # --- Snapshots and checksums ----------------------------------------------------------------------------

    def freeze(self) -> FrozenState:
        """Return a point-in-time view of the state for a snapshot. This copies no rows and encodes nothing."""
        return FrozenState(self)

    def checksum(self) -> bytes:
        """Return a hash over all primary tables, in order. Equal states have equal checksums, however they were built."""
        return codec.checksum_of(self)


def restore(chunks: Iterable[bytes], versions: range = VERSIONS) -> State:
    """Restore a state from snapshot chunks. Raises SnapshotError on any damage; never returns a partial state.

    Raises UnknownVersionError if the snapshot's version is not in `versions`.
    """
    state = State(versions)
    codec.fill(state, chunks)
    state.occupancy.recent.begin(state.index)
    state.changes.begin(state.index)
    return state
