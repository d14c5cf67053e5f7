"""The invitation workload: administrators import users and invite them repeatedly, while invitees use old and new links."""

import random
from collections.abc import Iterator
from hashlib import sha256

from deskraft.statemachine.accounts.personal_invitations.model import (
    AcceptInvitation,
    InvitePeople,
    PersonalLink,
)
from deskraft.statemachine.accounts.registration.model import Invited
from deskraft.statemachine.accounts.users.model import NO_PASSWORD, PasswordChanged
from deskraft.statemachine.imports.model import ImportPeople, NewGroup, NewPerson
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from scripts.tools.simulator.workloads.user_actions import Chosen, Person
lazy from scripts.tools.simulator.workloads.product import Act

NEWCOMERS = "newcomers"  # The group of the imported users, created by the first import.
RECENT = 4  # Only this many of the newest accounts and links are used, so that commands collide.
LIFETIMES_MS = (500, 5_000, 3_600_000)


def next_act(
    administrator: Person, name: str, state: State, acts: list[Act], rng: random.Random
) -> tuple[Person, Chosen]:
    """Choose an actor and an action: import a user, invite users, or accept an invitation without a session."""
    user_ids = [user_id for user_id in state.accounts.users if user_id.startswith(NEWCOMERS)][-RECENT:]
    commands = (act.operation.command for act in acts)
    links = [link for command in commands if isinstance(command, InvitePeople) for link in command.links]
    roll = rng.random()
    if not user_ids or roll < 0.25:
        user_id = f"{NEWCOMERS}-{name}"
        person = NewPerson(user_id, user_id, user_id, (NEWCOMERS,), address=f"{name}@example.org")
        groups = (NewGroup(NEWCOMERS, NEWCOMERS),)
        return administrator, ("import-people", ImportPeople((person,), groups=groups))
    if not links or roll < 0.6:
        new_links = tuple(
            PersonalLink(user_id, sha256(f"{name} {user_id}".encode()).digest())
            for user_id in rng.sample(user_ids, min(2, len(user_ids)))
        )
        is_named = roll < 0.5 and state.version >= SINCE["InvitePeople.is_named"]
        invite = InvitePeople(
            name, new_links, rng.choice(LIFETIMES_MS), rng.random() < 0.5, "en", is_named=is_named
        )
        return administrator, ("invite", invite)
    accept = AcceptInvitation(rng.choice(links[-RECENT:]).secret_hash, f"first-{name}")
    return Person(NEWCOMERS), ("accept-invitation", accept)


def complaints(acts: list[Act], state: State) -> Iterator[str]:
    """Yield a violation unless each account is activated at most once, by its newest unexpired link, with the password chosen then."""
    invites = [act.operation.command for act in acts if isinstance(act.operation.command, InvitePeople)]
    # By invitation id: the link and its lifetime.
    links = {
        f"{invite.batch_id}-{number}": (link, invite.lifetime_ms)
        for invite in invites
        for number, link in enumerate(invite.links)
    }
    accepted = {
        (outcome.index, outcome.position): act.operation.command
        for act in acts
        if isinstance(act.operation.command, AcceptInvitation)
        and (outcome := act.operation.outcome) is not None
        and outcome.ok
    }
    valid: dict[str, tuple[bytes, int]] = {}  # By user id: the newest link's secret hash and expiry time.
    passwords: dict[str, str] = {}
    for index, position, event in state.feed.after((0, 0), len(state.feed)):
        if isinstance(event, Invited) and event.invitation_id in links:
            link, lifetime_ms = links[event.invitation_id]
            valid[link.user_id] = link.secret_hash, event.at_ms + lifetime_ms
        elif isinstance(event, PasswordChanged) and (accept := accepted.pop((index, position), None)):
            secret_hash, expires_ms = valid.get(event.user_id, (b"", 0))
            if event.user_id in passwords:
                yield f"{event.user_id} was joined twice"
            if accept.secret_hash != secret_hash or event.at_ms >= expires_ms:
                yield f"{event.user_id} was joined by a replaced or expired invitation"
            passwords[event.user_id] = accept.password_hash
    for index, position in accepted:
        yield f"the invitation that was accepted at {index}.{position} set no password"
    for user_id, user in state.accounts.users.items():
        if user_id.startswith(NEWCOMERS) and user.password_hash != passwords.get(user_id, NO_PASSWORD):
            yield f"{user_id} has a password that no acknowledged invitation set"
