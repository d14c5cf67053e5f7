"""The service-account workload: service accounts book with API tokens while an administrator revokes tokens and rotates keys."""

import random
from collections.abc import Iterator
from hashlib import sha256

from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount, RemoveServiceAccount
from deskraft.statemachine.accounts.sso_settings.model import Sealed
from deskraft.statemachine.accounts.tokens.model import MakeToken, RevokeToken, TokenActed, TokenRevoked
from deskraft.statemachine.booking.bookings.model import DayGrid
from deskraft.statemachine.cluster.keys.model import (
    AddDataKey,
    DataKey,
    RenewSigningKey,
    RewrapDataKey,
    RotateSigningKey,
    SigningKey,
)
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State
from scripts.tools.simulator.workloads.user_actions import (
    ANNEX,
    FOR_EVER_MS,
    Chosen,
    Person,
    some_place,
    windows_under,
)
lazy from scripts.tools.simulator.workloads.product import Act


def program(head: Person, name: str, state: State, rng: random.Random) -> tuple[Person, Chosen]:
    """Choose an actor and an action: the administrator manages accounts, tokens or keys, or a possibly revoked token books a seat."""
    roll, service_id = rng.random(), next(iter(state.accounts.services), "")
    if roll < 0.2:
        return head, _keys(name, state, rng)
    if not service_id:
        return head, ("add-service", AddServiceAccount(name, name, name, "user", ""))
    token_id = next(iter(state.accounts.tokens_by_user.get(service_id, ())), "")
    if not token_id:
        secret_hash = sha256(name.encode()).digest()
        return head, (
            "make-token",
            MakeToken(name, name, secret_hash, ("bookings:write",), FOR_EVER_MS, (ANNEX,), service_id),
        )
    if roll < 0.27:
        return head, ("remove-service", RemoveServiceAccount(service_id))
    if roll < 0.4:
        return head, ("revoke-token", RevokeToken(token_id, service_id))
    grid = DayGrid(state.spaces.by_id[ANNEX].revision, 12, windows_under(rules_of(state, ANNEX)))
    return Person(service_id, session=token_id), ("book-by-token", some_place(name, grid, rng))


def _keys(name: str, state: State, rng: random.Random) -> Chosen:
    roll, key, wrapped = rng.random(), SigningKey(name, "EdDSA", b"", 0), Sealed(((name, b""),), (), b"")
    if not state.data_keys:
        return "add-data-key", AddDataKey(DataKey("storage", wrapped))
    if roll < 0.3:
        return "rewrap", RewrapDataKey(state.data_keys["storage"], wrapped)
    if roll < 0.6 and state.signing_keys:
        return "renew-key", RenewSigningKey(key, state.signing_keys[-1].id, lost=False)
    return "rotate-key", RotateSigningKey(key, revoke=roll > 0.9)


def token_complaints(acts: list[Act], state: State) -> Iterator[str]:
    """Yield a violation for each use of a revoked token, and for each token booking that the feed does not attribute to its token."""
    revoked, named = set(), set()
    for index, position, event in state.feed.after((0, 0), len(state.feed)):
        if isinstance(event, TokenRevoked):
            revoked.add(event.token_id)
        elif isinstance(event, TokenActed):
            named |= {(event.token_id, index, each) for each in range(event.first, event.last + 1)}
            if event.token_id in revoked:
                yield f"the revoked token {event.token_id} acted at {index}.{position}"
    for act in acts:
        outcome = act.operation.outcome
        if act.operation.kind != "book-by-token" or outcome is None or not outcome.ok:
            continue
        if (act.session, outcome.index, outcome.position) not in named:
            yield f"no event names the token of {act.operation.key}"
