"""Administrative actions outside the state machine (membership, leadership, snapshots, backups): audited on all members, idempotent per key.

Such an action is not a command, so the state machine neither validates nor deduplicates it. Two audit records (`NoteAct`, which is a
command) bracket it instead:

1. *Asked for*, before anything is done. Applying it checks the administrator role. It claims the `Idempotency-Key`, so the key with
   another body is refused (`key-reused`), and it holds the action's target.
2. *Done*, after it. Its key is derived from the position of the first record, so retries write it only once. It holds the response.

A retry finds the second record and responds from it, on any member, after any failover. If only the first exists (a node failed in
between, or the action was refused), the action runs again. That is safe: actions are declarative, and whatever could have changed
meaning (the disk to replace, the leader) was pinned by the first request (`RecordedTarget`). A refusal depends on the leader's current
state and writes no second record, so a retry is evaluated again.

So there is no action without a record, and a record without a second one means that it was refused or that its outcome is unknown.
The records are bounded (`MAX_AUDIT_RECORDS`); if a response is evicted within the 24 hours of its key, the action runs again.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TypeVar

import msgspec
from msgspec import Struct

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.statemachine.accounts.audit.model import NoteAct
from deskraft.statemachine.state import State

audit = logging.getLogger("deskraft.audit")

V = TypeVar("V", bound=Struct)


class RecordedTarget(Struct, frozen=True, omit_defaults=True):
    """The target of an action at the time of its first request.

    `entry`: the entry of the newest record of members. `disk`: the one of the member, "" when it has none; `known`: there was such a
    member. `leader`: who led.
    """

    entry: int = 0
    disk: str = ""
    known: bool = False
    leader: str = ""


@dataclass(frozen=True)
class RecordedAction:
    """An act by the names of its two records, and the id of what it is done to."""

    asked: str
    done: str
    subject: str


async def once(
    context: RequestContext,
    body: Body,
    act: RecordedAction,
    target: RecordedTarget,
    carry_out: Callable[[RecordedTarget], Awaitable[V]],
    kind: type[V],
) -> V:
    """Carry out the act, or answer as it ended the first time. `context.index` is then that of the answer."""
    key = context.idempotency_key()
    identity = context.identity()
    note = NoteAct(act.asked, act.subject, msgspec.json.encode(target).decode())
    asked = await context.execute(
        note, scope=identity.user_id, key=key, body=body, session_id=identity.session_id
    )
    if not asked.ok:
        raise ApiError(asked.code)
    done_key = f"\n{asked.index}.{asked.position}"  # no client's key: those are printable
    if key is not None:
        state = await context.read_state()  # an outcome that is repeated may be older than the end of the act
        first = state.audit.at(asked.index, asked.position)
        target = target if first is None else msgspec.json.decode(first.detail, type=RecordedTarget)
        if (recorded := _recorded_response(state, context, done_key, kind)) is not None:
            return recorded
    context.stage = "writing"
    view = await carry_out(target)
    return await _ended(context, act, view, done_key, kind)


async def noted(
    context: RequestContext, what: str, subject: str, detail: str, *, key: str | None = None
) -> None:
    """Record an act. Raises `ApiError`, or what `Replica.execute` raises."""
    note, identity = NoteAct(what, subject, detail), context.identity()
    outcome = await context.execute(
        note, scope=identity.user_id, key=key, body=EmptyBody(), session_id=identity.session_id
    )
    if not outcome.ok:
        raise ApiError(outcome.code)


async def _ended(context: RequestContext, act: RecordedAction, view: V, done_key: str, kind: type[V]) -> V:
    """Record how the act ended; of several ends of one act the first counts."""
    keyed = context.idempotency_key() is not None
    detail = msgspec.json.encode(view).decode()
    try:
        await noted(context, act.done, act.subject, detail, key=done_key if keyed else None)
    except (UnavailableError, OutcomeUnknownError, OverloadedError, ApiError) as error:
        if keyed:  # only the record makes a repetition answer alike: it is to be asked for again
            raise OutcomeUnknownError(str(error)) from None
        # The action is done, and the first record shows it. The session may have ended meanwhile, or this member stopped.
        audit.warning("event=unrecorded act=%s subject=%s reason=%s", act.done, act.subject, error)
        return view
    state = context.services.replica.state
    return (_recorded_response(state, context, done_key, kind) if keyed else None) or view


def _recorded_response(state: State, context: RequestContext, done_key: str, kind: type[V]) -> V | None:
    """The answer that the second record holds."""
    ended = state.outcome_of(context.identity().user_id, done_key)
    record = None if ended is None else state.audit.at(ended.index, ended.position)
    if ended is None or record is None:
        return None
    context.index = ended.index
    return msgspec.json.decode(record.detail, type=kind)
