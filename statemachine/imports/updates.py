"""How an existing account follows a staff list: its name, address, groups and block.

An import only undoes its own work. It removes a person from the groups that a list added, and lifts a block that a list caused.
That restores the staff roles, but never the administrator's role: the row may be a namesake's.
"""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts import address_changes, addresses
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.accounts.departures import rules as departures
from deskraft.statemachine.accounts.display_names.rules import rename
from deskraft.statemachine.accounts.groups.model import GroupsChanged
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.service_accounts.makers import is_senders_maker
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.accounts.users.model import Listing, User
from deskraft.statemachine.booking.rooms import invitations
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.delivery.notifications.bursts import administrators_to_notify
from deskraft.statemachine.delivery.notifications.model import NotificationsSet
from deskraft.statemachine.imports.model import AdministratorDemoted, NewPerson
from deskraft.statemachine.limits import MISSED_INVITATIONS_PER_ROW
from deskraft.statemachine.store.tables import ApplyContext, Tables

_UNLISTED = Listing()


def listing_of(tables: Tables, user_id: str) -> Listing:
    """Return what the staff list last said of the user. Before rules version 5, only the address was marked as imported."""
    status = tables.accounts.statuses.get(user_id)
    if status is not None and status.listing is not None:
        return status.listing
    address = tables.notifications.imported_address(user_id)
    return Listing(address=address, is_synced=True) if address else _UNLISTED


def groups_after(tables: Tables, user_id: str, person: NewPerson) -> tuple[str, ...]:
    """Return the user's groups once the groups of the last list are replaced by those of this row."""
    others = set(tables.accounts.groups_of(user_id)).difference(listing_of(tables, user_id).groups)
    return tuple(sorted(others.union(person.groups)))


def changes_of(tables: Tables, user: User, person: NewPerson) -> dict[str, str]:
    """Return the present value of each field that the row would change. A row without a `listing` can change only the address."""
    changes = {}
    before = listing_of(tables, user.id)
    if _takes_address(tables, user.id, person):
        changes["email"] = before.address
    if person.listing is None:
        return changes
    status = tables.accounts.statuses.get(user.id)
    if tables.version >= gates.ADDRESS_RELEASED and before.address and not person.listing.address:
        changes["email"] = before.address
    if person.display_name not in ("", user.display_name):
        changes["display_name"] = user.display_name
    if person.listing.employee_id != before.employee_id:
        changes["employee_id"] = before.employee_id
    if groups_after(tables, user.id, person) != (groups := tables.accounts.groups_of(user.id)):
        changes["groups"] = ", ".join(groups)
    blocked_at_ms = 0 if status is None else status.blocked_at_ms
    may_unblock = blocked_at_ms == before.blocked_at_ms and not is_senders_maker(tables, user.id)
    if person.blocked != bool(blocked_at_ms) and (person.blocked or may_unblock):
        changes["blocked"] = "yes" if blocked_at_ms else ""
        if tables.version >= gates.LIST_BLOCK_SUSPENDS and blocked_at_ms and user.role == "admin":
            changes["role"] = user.role
    if person.leaving is not None and departures.is_changed_by(tables, user.id, person.leaving):
        changes["last_day"] = str(
            tables.departures.last_day_of(user.id)
        )  # An ordinal, which the API formats.
    return changes


def update(tables: Tables, context: ApplyContext, actor_id: str, user: User, person: NewPerson) -> None:
    """Apply a validated row to an existing account. The row's groups must exist."""
    changes = changes_of(tables, user, person)
    before = listing_of(tables, user.id)
    blocked_at_ms = before.blocked_at_ms
    suspended = before.staff_of
    if "display_name" in changes:
        rename(tables, context, user, person.display_name)
        position = context.record(ActNoted("user-renamed", context.now_ms))
        audit.record(tables, context.index, position, actor_id, "user-renamed", user.id)
    if "groups" in changes:
        groups = groups_after(tables, user.id, person)
        users.put_groups(tables, context, user.id, groups)
        position = context.record(GroupsChanged(user.id, groups, actor_id, context.now_ms))
        audit.record(tables, context.index, position, actor_id, "groups-changed", user.id, " ".join(groups))
    if "role" in changes:
        users.change_role(tables, context, actor_id, tables.accounts.users[user.id], "user")
    if "blocked" in changes:
        cause = Cause.BLOCK
        status = tables.accounts.statuses.get(user.id)
        if tables.version >= gates.LIST_BLOCK_SUSPENDS:
            cause = Cause.LIST_BLOCK
            suspended = status.staff_of if status and person.blocked else ()
        users.change_block(tables, context, actor_id, user.id, blocked=person.blocked, cause=cause)
        blocked_at_ms = context.now_ms if person.blocked else 0
    is_readdressed = person.listing is not None and person.listing.address.lower() != before.address.lower()
    if tables.version >= gates.ADDRESS_RELEASED and is_readdressed:
        address_changes.release(tables, context, user.id, before.address)
    if "email" in changes and person.address:
        put_address(tables, context, user.id, person)
    if "groups" in changes:
        serve_again(tables, context, user.id)
    if person.listing is not None:
        listing = replace(person.listing, blocked_at_ms=blocked_at_ms, staff_of=suspended)
        users.put_listing(tables, context, user.id, listing)
    if person.leaving is not None:
        departures.follow_list(tables, context, actor_id, user.id, person.leaving)


def announce_demotions(tables: Tables, context: ApplyContext, admin_ids: list[str]) -> None:
    """Tell the administrators which of these colleagues a list has just unblocked as members."""
    demoted_ids = [admin_id for admin_id in admin_ids if admin_id not in tables.accounts.administrators]
    if demoted_ids and tables.version >= gates.LIST_DEMOTION_ANNOUNCED:
        for user_id in administrators_to_notify(tables, context):
            for admin_id in demoted_ids:
                context.record(AdministratorDemoted(user_id, admin_id, context.now_ms))


def put_address(tables: Tables, context: ApplyContext, user_id: str, person: NewPerson) -> None:
    """Store a row's email address, and revoke the links that were sent to the account's earlier address.

    A confirmed address stays in the account: the new one is mailed a code, and replaces it once the owner
    confirms it.
    """
    address = person.address
    holder_id = person.address_from
    theirs = listing_of(tables, holder_id)
    if holder_id and theirs.address.lower() == address.lower():
        address_changes.release(tables, context, holder_id, address)
        users.put_listing(tables, context, holder_id, replace(theirs, address=""))
    tables.registration.drop_of_account(user_id)
    settings = replace(address_changes.first_settings(tables, context, user_id, address), imported=True)
    is_kept = tables.version >= gates.ADDRESS_KEPT
    if is_kept and (before := tables.notifications.settings.get(user_id)) is not None:
        if before.confirmed:
            settings = replace(
                before, next_address=address, mailed_since=before.mailed_since or before.revision
            )
        else:
            entered = before.next_address or ("" if before.imported else before.address)
            settings = replace(before, next_address=entered, mailed_since="")
            settings = address_changes.with_listed_address(settings, address)
        if settings.next_address.lower() == settings.address.lower():
            settings = replace(settings, next_address="")
    if tables.version >= gates.ADDRESS_RELEASED or (is_kept and not settings.confirmed):
        address_changes.take_over(tables, context, user_id, address)
    tables.notifications.put_settings(replace(settings, revision=context.revision))
    is_here = not addresses.has_left(tables, user_id)
    needs_code = is_here and settings.confirmed and bool(settings.next_address)
    if tables.version >= gates.ADDRESS_RELEASED and not settings.confirmed:
        # A member whose confirmed address went to a colleague gets no booking emails until the new one is confirmed.
        had_emails = bool(settings.kinds)
        if tables.version >= gates.ADDRESS_PAUSED:
            had_emails = bool(settings.former_keys) and not settings.pause
        needs_code = is_here and had_emails and addresses.has_joined(tables, user_id)
    context.record(NotificationsSet(user_id, needs_code, context.now_ms))
    if is_here and not settings.confirmed and not settings.pause:
        invitations.queue_missed(tables, context, user_id, MISSED_INVITATIONS_PER_ROW)


def _takes_address(tables: Tables, user_id: str, person: NewPerson) -> bool:
    """Return whether the row gives the account a new address. The owner's own choice stands until the list's address changes."""
    address = person.address.lower()
    settings = tables.notifications.settings.get(user_id)
    if tables.version >= gates.ADDRESS_KEPT and settings is not None and settings.confirmed:
        if address in ("", (settings.next_address or settings.address).lower()):
            return False
    elif address in ("", tables.notifications.imported_address(user_id).lower()):
        return False
    elif not addresses.has_joined(tables, user_id) or addresses.has_lost_address(tables, user_id):
        return True
    elif (
        tables.version >= gates.ADDRESS_RELEASED and users.is_blocked(tables, user_id) and not person.blocked
    ):
        return True  # A returner's address may have been a colleague's in the meantime.
    return person.listing is not None and address != listing_of(tables, user_id).address.lower()
