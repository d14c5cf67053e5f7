"""Adds replicated auditing and idempotency to administrative actions outside the state machine (membership, leadership,
snapshots, backups).

Such an action is not a command, so the state machine neither validates nor deduplicates it. Instead, two audit records
(`NoteAct` commands) bracket the action:

1. The *request* record is written first. Applying it checks the administrator role and claims the `Idempotency-Key`, so the
same key with another body is rejected (`key-reused`). It stores the action's target.
2. The *completion* record is written after the action and stores the response. Its key is derived from the log position of the
request record, so retries write it only once.

A retry that finds the completion record returns the stored response, on any member and after any failover. If only the request
record exists (a node failed in between, or the action was rejected), the action runs again. This is safe because actions are
declarative, and the first request pinned everything that could change their meaning, such as the disk to replace or the leader
(`RecordedTarget`). A rejection depends on the leader's current state and writes no completion record, so a retry is evaluated
again.

Every action therefore has a record, and a request record without a completion record means that the action was rejected or its
outcome is unknown. The number of records is bounded (`MAX_AUDIT_RECORDS`); if a response is evicted within its key's 24-hour
lifetime, a retry runs the action again.
"""

import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

import msgspec
from msgspec import Struct

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.statemachine.accounts.audit.model import NoteAct
from deskraft.statemachine.state import State

audit = logging.getLogger("deskraft.audit")


class RecordedTarget(Struct, frozen=True, omit_defaults=True):
    """The target of an action, pinned at its first request.

    `entry` is the log index of the latest membership configuration. `disk` is the member's disk incarnation, or "" if it has
    none. `known` is true if the member existed. `leader` is the id of the leader at that time. `moves_to` has the
    addresses at which a removed member is to be added again (see `deskraft.offline.unfinished_moves`).
    """

    entry: int = 0
    disk: str = ""
    known: bool = False
    leader: str = ""
    moves_to: str = ""


@dataclass(frozen=True)
class RecordedAction:
    """The audit record names for an action's request (`asked`) and completion (`done`), and the id of the action's subject."""

    asked: str
    done: str
    subject: str


async def once[V: Struct](
    context: RequestContext,
    body: Body,
    act: RecordedAction,
    target: RecordedTarget,
    carry_out: Callable[[RecordedTarget], Awaitable[V]],
    kind: type[V],
) -> V:
    """Run the action, or return the recorded response if it already completed under this idempotency key. Sets `context.index`
    to the response's log index.
    """
    key = context.idempotency_key()
    note = NoteAct(act.asked, act.subject, msgspec.json.encode(target).decode())
    request_outcome = await context.execute_as_caller(note, body, key)
    if not request_outcome.ok:
        raise ApiError(request_outcome.code)
    # Client keys are printable, so the newline prevents a collision with them.
    done_key = f"\n{request_outcome.index}.{request_outcome.position}"
    if key is not None:
        # This node has just applied this attempt's own entry, so its state has every earlier completion record.
        state = context.services.replica.state
        context.index = context.services.replica.applied_index
        first = state.audit.at(request_outcome.index, request_outcome.position)
        target = target if first is None else msgspec.json.decode(first.detail, type=RecordedTarget)
        if (recorded := _recorded_response(state, context, done_key, kind)) is not None:
            return recorded
    context.stage = "writing"
    view = await carry_out(target)
    return await _ended(context, act, view, done_key, kind)


async def noted(
    context: RequestContext, what: str, subject: str, detail: str, *, key: str | None = None
) -> None:
    """Write a replicated audit record. Raises `ApiError`, or any exception from `Replica.execute`."""
    outcome = await context.execute_as_caller(NoteAct(what, subject, detail), EmptyBody(), key)
    if not outcome.ok:
        raise ApiError(outcome.code)


async def _ended[V: Struct](
    context: RequestContext, act: RecordedAction, view: V, done_key: str, kind: type[V]
) -> V:
    """Write the action's completion record and return the response. If several attempts with the same key complete, the first record wins."""
    keyed = context.idempotency_key() is not None
    detail = msgspec.json.encode(view).decode()
    try:
        await noted(context, act.done, act.subject, detail, key=done_key if keyed else None)
    except (UnavailableError, OutcomeUnknownError, OverloadedError, ApiError) as error:
        # Without the completion record a retry could get a different response, so make the client retry.
        if keyed:
            raise OutcomeUnknownError(str(error)) from None
        # The action succeeded and its request record exists, so only log the failure. The session may have ended, or this
        # member may have stopped.
        audit.warning("event=unrecorded act=%s subject=%s reason=%s", act.done, act.subject, error)
        return view
    state = context.services.replica.state
    return (_recorded_response(state, context, done_key, kind) if keyed else None) or view


def _recorded_response[V: Struct](
    state: State, context: RequestContext, done_key: str, kind: type[V]
) -> V | None:
    """Return the response stored in the action's completion record, or None if there is no such record."""
    completion = state.outcome_of(context.identity().user_id, done_key)
    record = None if completion is None else state.audit.at(completion.index, completion.position)
    if completion is None or record is None:
        return None
    context.index = completion.index
    return msgspec.json.decode(record.detail, type=kind)
