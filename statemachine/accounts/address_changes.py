"""What a sign or a proof does to an account's address. `addresses.py` says what each state allows."""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.delivery.notifications.model import (
    USUAL_KINDS,
    AddressConfirmed,
    EmailsPaused,
    Language,
    Notifications,
    NotificationsSet,
    PauseCause,
    unsubscribed,
)
from deskraft.statemachine.store.tables import ApplyContext, Tables

# How many paused or lost addresses an account remembers, so that an old list cannot restore them.
FORMER_ADDRESSES = 8
PAUSE_WORK = 6  # Work units for rewriting one user's settings and ending the user's links.


def pause(tables: Tables, context: ApplyContext, user_id: str, cause: PauseCause) -> None:
    """Act on a sign: pause the account's address, and end the links, invitations and codes that it was sent.

    Call this before a block takes effect. A leaver's address keeps its invitations and waiting sign-ons,
    because they are its next owner's. A waiting sign-on stays too if the sign is a provider's claim, because
    that claim is the next owner's.
    """
    settings = tables.notifications.settings.get(user_id)
    if cause != "provider" and not addresses.has_left(tables, user_id):
        _end_applicants(tables, context, tables.accounts.address_in_list(user_id))
        if settings is not None and (settings.confirmed or settings.imported):
            _end_applicants(tables, context, settings.address)
    if tables.version < gates.ADDRESS_PAUSED or settings is None:
        return
    if not (settings.confirmed or settings.imported):
        _pause_listed(tables, settings)
        return
    if not addresses.has_left(tables, user_id):
        _end_invitations(tables, context, settings.address)
    put_pause(tables, context, settings, cause)
    if cause != "block" and not settings.pause:
        announce_pause(tables, context, user_id)


def end_other_ways_in(tables: Tables, context: ApplyContext, address: str) -> None:
    """End an address's invitations and waiting sign-ons, because its reader has used one invitation."""
    _end_invitations(tables, context, address)
    _end_applicants(tables, context, address)


def _end_applicants(tables: Tables, context: ApplyContext, address: str) -> None:
    """End the waiting sign-ons that claim the address. They would be taken for its next owner's."""
    if tables.version >= gates.APPLICANT_ENDS_WITH_ADDRESS:
        for applicant in tuple(tables.sso.applicants_by_address.get(address.lower(), {}).values()):
            context.work += PAUSE_WORK
            tables.sso.drop_applicant(applicant)


def _end_invitations(tables: Tables, context: ApplyContext, address: str) -> None:
    """End the invitations to register that were mailed to the address."""
    for invitation_id in tuple(tables.registration.by_address.get(address.lower(), ())):
        context.work += PAUSE_WORK
        tables.registration.drop(invitation_id)


def _pause_listed(tables: Tables, settings: Notifications) -> None:
    """End the codes of an account without a confirmed or imported address, and remember the one that its list
    names.

    The account may have lost that address to a successor, or deleted it. If a list restores it, it is paused.
    """
    status = tables.accounts.statuses.get(settings.user_id)
    listed = status.listing.address if status and status.listing else ""
    if listed and not addresses.is_former(settings, listed):
        settings = replace(settings, former_keys=with_key(settings.former_keys, listed))
    tables.notifications.put_settings(replace(settings, code_epoch=settings.code_epoch + 1))


def put_pause(tables: Tables, context: ApplyContext, settings: Notifications, cause: PauseCause) -> None:
    """Store the pause of a confirmed or imported address, and end the account's own links and codes."""
    context.work += PAUSE_WORK
    tables.notifications.put_settings(_paused(settings, cause))
    # The new cause must not hide an earlier one that a sign-on cannot undo.
    if cause == "list" or settings.pause in ("list", "provider"):
        require_code(tables, settings.user_id, settings.address)
    tables.accounts.drop_reset(settings.user_id)
    tables.registration.drop_of_account(settings.user_id)


def require_code(tables: Tables, user_id: str, address: str) -> None:
    """Remember that the address has been passed on, so that no sign-on gives it back to this account."""
    settings = tables.notifications.settings.get(user_id)
    if tables.version >= gates.SIGN_ON_RESTORES_NO_ADDRESS and settings is not None and address:
        keys = with_key(settings.passed_on_keys, address)
        tables.notifications.put_settings(replace(settings, passed_on_keys=keys))


def with_key(keys: tuple[str, ...], address: str) -> tuple[str, ...]:
    """Return the last FORMER_ADDRESSES of these address keys, with that of the address as the newest."""
    return (*_without_key(keys, address), addresses.address_key(address))[-FORMER_ADDRESSES:]


def _without_key(keys: tuple[str, ...], address: str) -> tuple[str, ...]:
    return tuple(key for key in keys if key != addresses.address_key(address))


def _paused(settings: Notifications, cause: PauseCause) -> Notifications:
    former_keys = with_key(settings.former_keys, settings.address)
    return replace(settings, pause=cause, code_epoch=settings.code_epoch + 1, former_keys=former_keys)


def note_return(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Tell a returner that emails stay paused.

    This also pauses an address that a list gave the blocked account.
    """
    settings = tables.notifications.settings.get(user_id)
    if tables.version < gates.ADDRESS_PAUSED or settings is None:
        return
    if settings.confirmed or settings.imported:
        put_pause(tables, context, settings, "block")
    announce_pause(tables, context, user_id)


def raise_doubt(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Act on a new doubt that a stored row already names: only a code mailed from now on clears it."""
    settings = tables.notifications.settings.get(user_id)
    if settings is not None:
        context.work += PAUSE_WORK
        tables.notifications.put_settings(
            replace(settings, code_epoch=settings.code_epoch + 1, is_doubt_cleared=False)
        )


def announce_pause(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Emit the notice for the bell, if emails have stopped for a user who can log in."""
    cause = addresses.pause_cause(tables, user_id)
    if cause and addresses.has_joined(tables, user_id) and not addresses.has_left(tables, user_id):
        context.record(EmailsPaused(user_id, cause, context.now_ms))


def take_over(tables: Tables, context: ApplyContext, user_id: str, address: str) -> None:
    """Prepare the address for this user: holders without a proof lose it, and the user's reset link ends."""
    tables.accounts.drop_reset(user_id)
    for holder in addresses.holders_of(tables, address):
        theirs = tables.notifications.settings[holder.id]
        if holder.id != user_id and (
            addresses.is_given_up(tables, holder.id) or theirs.pause or not theirs.confirmed
        ):
            _withdraw(tables, context, theirs)


def release(tables: Tables, context: ApplyContext, user_id: str, address: str) -> None:
    """End the links that were sent to an address which a staff list is taking from the account. The caller
    updates the listing.
    """
    require_code(tables, user_id, address)
    if not addresses.has_left(tables, user_id):
        _end_applicants(tables, context, address)
    settings = tables.notifications.settings.get(user_id)
    if settings is None or not address or settings.address.lower() != address.lower():
        return
    pause(tables, context, user_id, "list")
    settings = tables.notifications.settings[user_id]
    if not settings.confirmed:
        _withdraw(tables, context, settings)
        return
    tables.accounts.drop_reset(user_id)
    mailed_since = settings.mailed_since or settings.revision
    tables.notifications.put_settings(
        replace(settings, imported=True, mailed_since=mailed_since, revision=context.revision)
    )


def _withdraw(tables: Tables, context: ApplyContext, settings: Notifications) -> None:
    """Remove an account's address and end its links. The list's next address takes its place unconfirmed, and
    is mailed a code.
    """
    user_id = settings.user_id
    address = settings.next_address
    was_paused = bool(settings.pause)
    if (
        tables.version >= gates.ADDRESS_PAUSED
        and not was_paused
        and (settings.confirmed or settings.imported)
    ):
        settings = _paused(settings, "other-account")
    settings = without_address(settings, context.revision)
    status = tables.accounts.statuses.get(user_id)
    is_listed = bool(address and status and status.listing and status.listing.address == address)
    if (
        tables.version >= gates.ADDRESS_RELEASED
        and is_listed
        and not addresses.has_left(tables, user_id)
        and address.lower() not in tables.notifications.by_address
    ):
        settings = with_listed_address(replace(settings, next_address=""), address)
        context.record(NotificationsSet(user_id, confirm=not settings.pause, at_ms=context.now_ms))
    tables.notifications.put_settings(settings)
    tables.registration.drop_of_account(user_id)
    tables.accounts.drop_reset(user_id)
    if not was_paused:
        announce_pause(tables, context, user_id)


def with_listed_address(settings: Notifications, address: str) -> Notifications:
    """Return unconfirmed settings with an address from a staff list.

    An address that the account had before is paused.
    """
    cause = (settings.pause or "list") if addresses.is_former(settings, address) else None
    return replace(settings, address=address, imported=True, pause=cause)


def first_settings(
    tables: Tables, context: ApplyContext, user_id: str, address: str, language: Language = "en"
) -> Notifications:
    """Return the settings of a user who has saved none, with an unconfirmed address."""
    kinds = USUAL_KINDS if tables.version >= gates.USUAL_TOPICS else ()
    return replace(unsubscribed(user_id, address, language), kinds=kinds, revision=context.revision)


def has_never_chosen(tables: Tables, settings: Notifications) -> bool:
    """Return whether settings from before version 11 lack topics only because the user saved none."""
    has_topics = settings.kinds or settings.more or settings.remind_minutes or settings.report_month
    if has_topics or settings.asked or settings.mailed_since or settings.muted:
        return False
    if settings.confirmed:
        # A registration stores the settings after its own event. So an entry's first change is a saved
        # choice.
        return not settings.revision.endswith(".0")
    return settings.imported or not addresses.has_joined(tables, settings.user_id)


def confirm(tables: Tables, context: ApplyContext, settings: Notifications) -> Notifications:
    """Store the settings with their address confirmed, and return them. This ends a pause."""
    if tables.version >= gates.ONE_ACCOUNT_PER_ADDRESS:
        take_over(tables, context, settings.user_id, settings.address)
    if settings.pause:
        # The events of the pause are not mailed late.
        settings = replace(settings, pause=None, mailed_since="")
    settings = replace(
        settings,
        confirmed=True,
        revision=context.revision,
        former_keys=_without_key(settings.former_keys, settings.address),
        passed_on_keys=_without_key(settings.passed_on_keys, settings.address),
    )
    tables.notifications.put_settings(settings)
    context.record(AddressConfirmed(settings.user_id, context.now_ms))
    return settings


def confirm_imported(
    tables: Tables, context: ApplyContext, user_id: str, language: Language | None = None
) -> None:
    """Confirm the imported address of an account whose owner has just proved it."""
    settings = tables.notifications.settings[user_id]
    if tables.version < gates.USUAL_TOPICS or has_never_chosen(tables, settings):
        settings = replace(settings, kinds=USUAL_KINDS)
    confirm(tables, context, replace(settings, mailed_since="", language=language or settings.language))


def without_address(settings: Notifications, revision: str) -> Notifications:
    """Return the settings with no confirmed or imported address."""
    return replace(
        settings,
        address="",
        confirmed=False,
        imported=False,
        muted=False,
        trusted_from_ms=0,
        is_doubt_cleared=False,
        revision=revision,
    )
