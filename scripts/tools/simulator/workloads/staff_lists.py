"""The staff list workload: lists change, swap and reuse the addresses of the invited users, and block and unblock them."""

import random
from collections.abc import Iterator

from deskraft.statemachine.accounts.personal_invitations.model import AcceptInvitation, InvitePeople
from deskraft.statemachine.accounts.users.model import Listing
from deskraft.statemachine.imports.model import HeldRow, HeldRows, ImportPeople, NewPerson
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from scripts.tools.simulator.workloads.invitations import NEWCOMERS, RECENT
from scripts.tools.simulator.workloads.user_actions import Chosen
lazy from scripts.tools.simulator.workloads.product import Act

LEAVING_SHARE = 0.15


def next_act(name: str, state: State, rng: random.Random) -> Chosen | None:
    """Return a list that deals out the newest users' addresses and a fresh one, or None if there are no such users yet.

    `state` may be out of date, so a row may take an address from an account that no longer has it.
    """
    user_ids = [user_id for user_id in state.accounts.users if user_id.startswith(NEWCOMERS)][-RECENT:]
    holders = {state.notifications.imported_address(user_id): user_id for user_id in user_ids}
    addresses = [*filter(None, holders), f"{name}@example.org"]
    rng.shuffle(addresses)
    people = []
    for user_id, address in zip(rng.sample(user_ids, min(2, len(user_ids))), addresses, strict=False):
        has_left = rng.random() < LEAVING_SHARE
        holder_id = holders.get(address, user_id)
        listing = Listing(user_id, address, is_synced=True, display_name=name, has_left=has_left)
        address_from = "" if holder_id == user_id else holder_id
        person = NewPerson(
            user_id=user_id,
            login=user_id,
            login_key=user_id,
            blocked=has_left,
            display_name=name,
            address=address,
            listing=listing,
            address_from=address_from,
        )
        people.append(person)
    if not people:
        return None
    return "staff-list", ImportPeople(tuple(people), held=_held_rows(name, state, people))


def _held_rows(name: str, state: State, people: list[NewPerson]) -> HeldRows | None:
    """Return a held row for each leaver, whose address somebody else may have inherited. The next list settles these rows."""
    if state.version < SINCE["HeldRows"]:
        return None
    rows = (
        HeldRow(f"row{line}", name, line, person.address, doubted_ids=(person.user_id,))
        for line, person in enumerate(people)
        if person.blocked
    )
    return HeldRows(tuple(rows))


def complaints(acts: list[Act], state: State) -> Iterator[str]:
    """Yield a violation if two accounts share an address, or if an invitation outlived the address that its account had."""
    for address, user_ids in state.notifications.by_address.items():
        if sum(user_id.startswith(NEWCOMERS) for user_id in user_ids) > 1:
            yield f"{address} belongs to several accounts: {', '.join(user_ids)}"
    operations = [act.operation for act in acts]
    if any(isinstance(op.command, ImportPeople) and op.outcome is None for op in operations):
        return  # Without the outcome of every list, the addresses are not known.
    applied = [
        (op.outcome.index, op.outcome.position, op.command)
        for op in operations
        if op.outcome and op.outcome.ok
    ]
    addresses: dict[str, str] = {}
    links: dict[bytes, tuple[str, str]] = {}  # By secret hash: the user, and the user's address at the time.
    for _, _, command in sorted(applied, key=lambda entry: entry[:2]):
        if isinstance(command, ImportPeople):
            for person in command.people:
                addresses = {
                    user_id: address for user_id, address in addresses.items() if address != person.address
                }
                addresses[person.user_id] = person.address
        elif isinstance(command, InvitePeople):
            links |= {
                link.secret_hash: (link.user_id, addresses.get(link.user_id, "")) for link in command.links
            }
        elif isinstance(command, AcceptInvitation) and command.secret_hash in links:
            user_id, address = links[command.secret_hash]
            if addresses.get(user_id, "") != address:
                yield f"{user_id} was joined by a link from before a list took {address} from the account"
