"""The single sign-on workload: users, their identity provider, and an administrator who approves, unlinks and deletes accounts.

Every command carries a request origin. The final check uses the responses to verify that a login flow opens at most one
session in its lifetime, no session lacks the required group or outlives a log-out at the provider, no two subjects share an
account, and each log-in has exactly one record in an intact security log.
"""

from collections import Counter
from datetime import UTC, datetime

import msgspec

from deskraft.client.admin.security_log import verify
from deskraft.node.delivery.cloudevents import instant
from deskraft.node.delivery.security_stream import fields_of
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.security_log.model import DisownRecord, Failure, NoteFailures, Origin
from deskraft.statemachine.accounts.sessions.model import OpenSession, Session
from deskraft.statemachine.accounts.sso import model as sso
from deskraft.statemachine.accounts.sso_settings.model import Provider, PutProvider
from deskraft.statemachine.limits import USED_FLOW_MS
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import State
from deskraft.wire.security_log import SecurityRecordView
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.workloads.clients import BOOTSTRAP_AT, Operation
from scripts.tools.simulator.workloads.user_actions import FOR_EVER_MS, HEAD
lazy from scripts.tools.simulator.world import World

SUBJECTS = ("v1", "v2", "v3")
SESSION = "s-doorkeeper"
ORIGIN = Origin("192.0.2.1", "Simulator", "salt")
PROVIDER = Provider(
    "corp", "Corp", "https://id.example.org", "desks", None, ("openid",), "name", "email", "groups", "", "staff", (), "create", 24
)  # fmt: skip


class Visitors:
    """The single sign-on workload. Create it before the simulation runs."""

    def __init__(self, world: World, every_seconds: float) -> None:
        self._world = world
        self._every_seconds = every_seconds
        self._rng = stream(world.seed, "visitors")
        self.operations: list[Operation] = []

    def start(self) -> None:
        """Schedule the first single sign-on action for the time of the cluster's bootstrap."""
        self._world.at(BOOTSTRAP_AT, self._act)

    def _act(self) -> None:
        world = self._world
        if world.calm:
            return
        world.at(self._rng.expovariate(1 / self._every_seconds), self._act)
        states = [
            node.core.state for node in world.nodes.values() if node.core and node.core.state.version > 1
        ]
        if states:
            name = f"visit{len(self.operations)}"
            command, session = self._choose(self._rng.choice(states), name)
            operation = Operation(name, type(command).__name__, command, world.now, origin=ORIGIN)
            self.operations.append(operation)
            world.clients.begin(operation, *((session.user_id, session.id) if session else ("sso", "")))

    def _choose(self, state: State, name: str) -> tuple[Command, Session | None]:
        """Choose the next command, and the session to send it with, from one member's possibly stale state."""
        rng, admin = self._rng, state.accounts.sessions.get(SESSION)
        if admin is None:
            return OpenSession(SESSION, HEAD, "hash", "", FOR_EVER_MS), None
        if PROVIDER.id not in state.sso.providers:
            return PutProvider(PROVIDER), admin
        subject = rng.choice(SUBJECTS)
        groups = ("staff",) * (rng.random() < 0.85)
        claims = sso.Claims("corp", PROVIDER.issuer, subject, f"sid-{subject}", subject, subject, "", groups)
        # Sometimes replay an earlier login flow's id.
        flow = rng.choice(self.operations).key if rng.random() < 0.3 else name
        choices: list[tuple[Command, Session | None]] = [
            *[(sso.ProviderLogIn(flow, claims, f"u-{name}", f"s-{name}", FOR_EVER_MS), None)] * 8,
            (sso.ProviderLogOut("corp", subject, rng.choice(("", claims.sid)), f"out-{name}"), None),
            (NoteFailures((Failure("log-in-failed", "", "sso-failed", "corp", 1, ORIGIN),)), None),
        ]
        user = state.user_by_login_key(subject)
        if applicant := state.sso.applicants.get(("corp", subject)):
            choices += [
                (sso.AnswerApplicant(applicant.id, True, subject, subject, user is not None), admin)
            ] * 8
        if user is not None:
            choices += [(sso.UnlinkIdentity(user.id, "corp"), admin), (DeleteAccount(user.id), admin)]
            for session in state.user_sessions(user.id)[:1]:
                choices += [
                    (DisownRecord(state.security.of(user.id)[-1].number), session),
                    (sso.LinkIdentity(flow, claims), session),
                ]
        return rng.choice(choices)

    def complaints(self, state: State) -> list[str]:
        """Return a message for each single sign-on or security log guarantee that the final state violates."""
        records = state.security.records.values()
        views = msgspec.convert(
            [fields_of(each, state, instant) for each in records], list[SecurityRecordView]
        )
        found = verify(views, [], datetime.fromtimestamp(state.now_ms / 1000, UTC)).problems
        recorded = Counter(
            (each.index, each.position) for each in records if each.what == "logged-in" and each.provider
        )
        done = [(each.command, each.outcome) for each in self.operations if each.outcome and each.outcome.ok]
        log_outs = [(it.subject, outcome.index) for it, outcome in done if isinstance(it, sso.ProviderLogOut)]
        flows: dict[str, list[Session]] = {}
        owners: dict[str, str] = {}
        for command, outcome in done:
            if isinstance(command, sso.ProviderLogIn) and isinstance(session := outcome.result, Session):
                subject = command.claims.subject
                is_ended = any(who == subject and index > outcome.index for who, index in log_outs)
                # A clock jump can outlast the record of a used flow. The API has refused the flow's ticket long before that.
                is_replay = any(
                    abs(session.created_at_ms - other.created_at_ms) < USED_FLOW_MS
                    for other in flows.setdefault(command.flow_id, [])
                )
                flows[command.flow_id].append(session)
                broken = {
                    "came of a flow that was used": is_replay,
                    "lacks the required group": not command.claims.groups,
                    "is of another subject's account": owners.setdefault(session.user_id, subject) != subject,
                    "outlives its log-out": is_ended and session.id in state.accounts.sessions,
                    "has no record": recorded.pop((outcome.index, outcome.position), 0) != 1,
                }
                found += [f"{session.id} {what}" for what, is_so in broken.items() if is_so]
        return found + [f"a record of no log-in at {place}" for place in recorded]
