"""The per-request context that handlers receive.

The order is always the same. The dispatcher has found the endpoint; a handler gets the decoded body, asks for the identity or the
state, and answers. A linearizable read takes a read index first and validates the session against that state, so that a log-out takes
effect everywhere at once; a write's session is validated inside `apply`.

`state` must not be kept across an `await`: an installed snapshot replaces it.
"""

from __future__ import annotations

import math
from functools import partial

from aiohttp import web

from deskraft.api.auth.access_tokens import PREFIX, hash_of_token
from deskraft.api.auth.booking_lookup import completed
from deskraft.api.auth.failures import origin_of
from deskraft.api.auth.rights import acting_user
from deskraft.api.auth.scopes import NEVER, covers, scope_of
from deskraft.api.auth.services import Services
from deskraft.api.auth.space_bounds import refuse_other_spaces
from deskraft.api.auth.tokens import Identity, UnknownHereError
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing import fingerprints
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.endpoint import Endpoint
from deskraft.api.core.routing.http_context import HttpContext
from deskraft.api.core.transport.access_log import PERSON
from deskraft.node.archive.fair_queue import CALLER
from deskraft.statemachine.accounts.factors.checks import must_enrol, must_step_up
from deskraft.statemachine.accounts.security_log.model import Failure, Origin
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE


class RequestContext(HttpContext):
    """A request with its caller, and the way to execute commands for that caller."""

    __slots__ = ("_identity",)

    services: Services

    def __init__(self, services: Services, request: web.Request, call: Endpoint, deadline: float) -> None:
        super().__init__(services, request, call, deadline)
        self._identity: Identity | None = None

    async def authenticate(self) -> None:
        """Identify the caller. Raises `ApiError`."""
        try:
            self.identity()
        except UnknownHereError:  # the token or its key may have been made a moment ago on another node
            await self.services.replica.read_index(self.remaining_seconds())
            self.identity()

    async def check_token_spaces(self, body: Body | None) -> None:
        """Raises `ApiError` unless the request stays within `token_spaces`."""
        await refuse_other_spaces(self, body)

    def origin(self) -> Origin | None:
        """None while the cluster's version has no security log."""
        if self.services.replica.state.version < SINCE["security_log"]:
            return None
        return origin_of(self.client.address, self.request.headers.get("User-Agent", ""))

    def note_failure(self, what: str, user_id: str, code: str, provider: str = "") -> None:
        """Have a refused attempt recorded in the security log, soon and within bounds. Pass nothing that the client has typed."""
        if (origin := self.origin()) is not None:
            self.services.failures.note(Failure(what, user_id, code, provider, 1, origin))
            self.side_write = self.services.failures.next_write

    def identity(self) -> Identity:
        """The identity in the access token. Does not check that the session is still valid."""
        if self._identity is None:
            now_ms, text = self.services.replica.now_ms(), self.bearer_token()
            tokens = self.services.access_tokens
            identity = (
                self._identity_by_token(text) if text.startswith(PREFIX) else tokens.verify(text, now_ms)
            )
            if identity.scopes:
                self._admit_program(identity, now_ms)
            self._identity = identity
            self.request[PERSON] = identity.user_id
            CALLER.set(identity.user_id)
        return self._identity

    def _identity_by_token(self, text: str) -> Identity:
        """The identity behind a program's access token. Raises `ApiError` for an unknown token."""
        secret_hash = hash_of_token(text)
        if secret_hash is None:
            raise ApiError("unauthenticated")
        token = self.services.replica.state.accounts.tokens_by_hash.get(secret_hash)
        if token is None:
            raise UnknownHereError
        return Identity(token.user_id, token.id, token.expires_at_ms, scopes=token.scopes)

    def _admit_program(self, identity: Identity, now_ms: int) -> None:
        """Raises `ApiError` for a token that has ended, and for a call that is beyond its scopes."""
        token = self.services.replica.state.accounts.tokens.get(identity.session_id)
        if token is None:
            raise UnknownHereError
        if token.expires_at_ms <= now_ms:
            raise ApiError("unauthenticated")
        scope = scope_of(self.call.method, self.call.path)
        if scope == NEVER:
            raise ApiError("not-in-scope", "This requires a user session. Access tokens are not accepted.")
        if not covers(identity.scopes, scope):
            raise ApiError(
                "not-in-scope", f"The access token needs the scope {scope}.", extra_fields={"scope": scope}
            )
        self.side_write = self.services.token_uses.note(token)
        self.token_spaces = token.space_ids

    def identity_if_given(self) -> Identity | None:
        """Like `identity`, or None without an `Authorization` header. A bad token is refused even so."""
        return self._identity or (self.identity() if "Authorization" in self.request.headers else None)

    def reader_id(self, state: State) -> str:
        """The caller of a public route; "" for an anonymous one, and for any token that is not accepted."""
        try:
            identity = self.identity_if_given()
            return "" if identity is None else self.user_of(state, identity).id
        except (ApiError, UnknownHereError):
            return ""

    def user_of(self, state: State, identity: Identity) -> User:
        """Return the user, after checking that the session is active and may make this call. Raises `ApiError`."""
        now_ms = self.services.replica.now_ms()
        session = state.session(identity.session_id, now_ms)
        if session is None or session.user_id != identity.user_id or identity.is_replaced(session, now_ms):
            raise ApiError("unauthenticated")
        account_status = state.accounts.statuses.get(session.user_id) if state.accounts.statuses else None
        if account_status is not None and account_status.must_change and not self.call.with_one_time_password:
            raise ApiError("password-change-needed")
        call, accounts = self.call, state.accounts
        if (
            accounts.factor_policy
            and not (call.with_one_time_password or call.for_enrolment)
            and must_enrol(state, session.user_id)
        ):
            raise ApiError("factor-setup-needed")
        if (
            call.checks_step_up
            and session.id not in accounts.tokens
            and must_step_up(state, session.user_id, session.id, now_ms)
        ):
            raise ApiError("step-up-needed")
        return acting_user(state, session)

    async def execute(
        self, command: Command, *, scope: str, key: str | None, body: Body, session_id: str
    ) -> Outcome:
        """Have the command carried out once; refusals that mean "not now" for every call are raised."""
        if self._identity is not None:
            self._refuse_replaced(self._identity)
            state = self.services.replica.state
            if (
                key is not None
                and scope in state.accounts.factors
                and RULES[type(command)].needs_step_up(state, scope, command)
            ):
                await self._refuse_stale_repetition(self._identity, key)
        self.stage = "writing"
        outcome = await self._execute(command, scope, key, body, session_id)
        self.stage = "written" if outcome.ok else "waiting"
        self.index = outcome.index
        if outcome.code == "malformed" and _was_skipped(self.services.replica.state, outcome):
            raise ApiError("skipped")
        if outcome.code in _REFUSED_ALIKE:
            raise ApiError(outcome.code)
        replica, result = self.services.replica, outcome.result
        if outcome.code == "not-live" or (
            type(result) is Booking and result.id not in replica.state.bookings.by_id
        ):
            return await completed(replica, session_id, command, outcome)
        return outcome

    async def _refuse_stale_repetition(self, identity: Identity, key: str) -> None:
        """The log repeats an answer without looking at the session, and that of a sensitive command may show a secret. Raises `ApiError`."""
        state = await self.read_state()
        if state.outcome_of(identity.user_id, key) is not None:
            user = self.user_of(state, identity)
            if must_step_up(state, user.id, identity.session_id, self.services.replica.now_ms()):
                raise ApiError("step-up-needed")

    def _refuse_replaced(self, identity: Identity) -> None:
        """Raise `ApiError` if a refresh has superseded this token. Checked here because `apply` sees only the session."""
        replica = self.services.replica
        session = replica.state.accounts.sessions.get(identity.session_id)
        if session is None or session.generation == identity.generation:
            return
        if identity.is_replaced(session, replica.now_ms()):
            raise ApiError("unauthenticated")

    async def _execute(
        self, command: Command, scope: str, key: str | None, body: Body, session_id: str
    ) -> Outcome:
        replica = self.services.replica
        execute = partial(
            replica.execute,
            command,
            scope=scope,
            key=key,
            session_id=session_id,
            origin=self.origin() if RULES[type(command)].attributed else None,
        )
        if key is None:
            return await execute(fingerprint=b"", timeout_seconds=self.remaining_seconds())
        self._refuse_without_keys(command, scope, key)
        keys, method, path = (
            self.services.fingerprint_keys,
            self.request.method,
            self.request.rel_url.raw_path,
        )
        text = fingerprints.text_to_store(body, replica.state.version)
        fingerprint = fingerprints.fingerprint(keys.active, method, path, text)
        outcome = await execute(fingerprint=fingerprint, timeout_seconds=self.remaining_seconds())
        if outcome.code != "key-reused":
            return outcome
        # The same request may be stored in another release's form, or under another line of the secret.
        known = replica.state.remembered(scope, key)
        if known is None:  # it has just expired
            return await execute(fingerprint=fingerprint, timeout_seconds=self.remaining_seconds())
        if fingerprints.matches(known.fingerprint, keys.values(), method, path, self.call.path, body):
            return await execute(fingerprint=known.fingerprint, timeout_seconds=self.remaining_seconds())
        return outcome

    def _refuse_without_keys(self, command: Command, scope: str, key: str) -> None:
        """Refuse a new key before the log when the log would refuse it. Raises `ApiError("too-many-keys")`, which says when there is one again."""
        state = self.services.replica.state
        if state.idempotency.keys_left(scope) > 0 or state.outcome_of(scope, key) is not None:
            return
        if not state.is_exempt_from_key_limit(scope, command):
            wait_ms = state.idempotency.next_key_ends_ms(scope) - self.services.replica.now_ms()
            seconds = max(1, math.ceil(wait_ms / 1000))
            detail = (
                f"The oldest key expires in {seconds} seconds. Requests without a key are still accepted."
            )
            raise ApiError("too-many-keys", detail, headers={"Retry-After": str(seconds)})


def _was_skipped(state: State, outcome: Outcome) -> bool:
    """The log stores a skipped command as `malformed`; only the audit log records that `recover` left it out."""
    entry = f"{outcome.index}."
    return any(record.what == "step-skipped" and record.subject.startswith(entry) for record in state.audit)


_REFUSED_ALIKE = frozenset(
    {
        "password-change-needed",
        "factor-setup-needed",
        "step-up-needed",
        "not-born",
        "deadline-passed",
        "malformed",
        "key-reused",
        "too-many-keys",
        "unauthenticated",
        "duplicate-id",
    }
)
