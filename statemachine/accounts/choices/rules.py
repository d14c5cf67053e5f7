"""User preferences: favourite seats, deputies, visibility and push devices.

**Deputies** may book for the user who named them, and move, cancel and check in that user's bookings, within that user's limits
and zones (`booking/policies.py`). Only the user can add or remove deputies, at any time. A deputy's actions appear in the
booking's history.

**Visibility.** Only staff see where a user sits, unless the user shares this with their groups or with all users. An office can
set a default for new accounts, and a space can forbid sharing (`SpaceRules.anonymous`).

**Colleagues.** A user who can see where a colleague sits can follow the colleague's bookings
(`statemachine/delivery/notifications/bursts.py`). Users see their followers.
"""

from msgspec.structs import asdict, replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.choices.model import (
    AddDevice,
    ChoicesChanged,
    Follow,
    MarkInboxRead,
    OwnChoices,
    RemoveDevice,
    SetDeputies,
    SetFavourites,
    SetListed,
    SetLocale,
    ShowTo,
    VisibilityNarrowed,
)
from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.limits import (
    MAX_COLLEAGUES,
    MAX_DEPUTIES,
    MAX_DEVICE_CHARS,
    MAX_DEVICES,
    MAX_FAVOURITES,
    MAX_FOLLOWERS,
    MAX_ID_CHARS,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(SetFavourites, by_token=True, step_up=False, waits_for_upgrade=True)
def set_favourites(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: SetFavourites
) -> Outcome:
    """Replace the caller's list of favourite seats."""
    if len(command.seats) > MAX_FAVOURITES or len(set(command.seats)) < len(command.seats):
        return context.refuse("malformed")
    for space_id, seat_id in command.seats:
        missing = missing_place(tables, space_id, seat_id) if seat_id else "unknown-seat"
        if missing is not None:
            return context.refuse(missing)
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    before = tables.accounts.choices.get(user_id) or OwnChoices(user_id)
    return _chosen(tables, context, before, replace(before, favourites=command.seats))


@rule(SetDeputies, by_token=True, step_up=False, waits_for_upgrade=True)
def set_deputies(tables: Tables, context: ApplyContext, envelope: Envelope, command: SetDeputies) -> Outcome:
    """Replace the list of users who may book for the caller."""
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    deputy_ids = command.user_ids
    if len(deputy_ids) > MAX_DEPUTIES or len(set(deputy_ids)) < len(deputy_ids) or user_id in deputy_ids:
        return context.refuse("malformed")
    users = [tables.accounts.users.get(deputy_id) for deputy_id in deputy_ids]
    if not all(user is not None and user.login_key for user in users):  # A deputy is unknown or erased.
        return context.refuse("user-not-found")
    before = tables.accounts.choices.get(user_id) or OwnChoices(user_id)
    position = len(context.events)
    outcome = _chosen(tables, context, before, replace(before, deputies=deputy_ids))
    if deputy_ids != before.deputies:
        audit.record(
            tables, context.index, position, user_id, "deputies-changed", user_id, " ".join(deputy_ids)
        )
    return outcome


@rule(ShowTo, by_token=True, step_up=False, waits_for_upgrade=True)
def show_to(tables: Tables, context: ApplyContext, envelope: Envelope, command: ShowTo) -> Outcome:
    """Set who sees where the caller sits."""
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    before = tables.accounts.choices.get(user_id) or OwnChoices(user_id)
    position = len(context.events)
    after = replace(before, shown_to=command.shown_to)
    if tables.version >= gates.VISIBILITY_CONFIRMED:
        after = replace(after, shown_by="user")
    outcome = _chosen(tables, context, before, after)
    if command.shown_to != before.shown_to:
        detail = command.shown_to or "nobody"
        audit.record(tables, context.index, position, user_id, "visibility-changed", user_id, detail)
        if tables.version >= gates.HIDING_ANNOUNCED and before.shown_to and command.shown_to != "everybody":
            context.record(VisibilityNarrowed(user_id, context.now_ms))
    return outcome


def give_defaults(tables: Tables, user_id: str) -> None:
    """Give a new account the office's default visibility. A later change of the default does not affect the account."""
    if shown_to := tables.registration.rule.default_shown_to:
        tables.accounts.put_choices(OwnChoices(user_id, shown_to=shown_to, shown_by="default"))


@rule(SetListed, by_token=True, step_up=False, waits_for_upgrade=True)
def set_listed(tables: Tables, context: ApplyContext, envelope: Envelope, command: SetListed) -> Outcome:
    """Hide or show the caller in the user directory."""
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    before = tables.accounts.choices.get(user_id) or OwnChoices(user_id)
    return _chosen(tables, context, before, replace(before, unlisted=not command.listed))


@rule(SetLocale, by_token=True, step_up=False, waits_for_upgrade=True)
def set_locale(tables: Tables, context: ApplyContext, envelope: Envelope, command: SetLocale) -> Outcome:
    """Set the caller's language and time formats. The language also replaces the one that an invitation or import gave to emails."""
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    settings = tables.notifications.settings.get(user_id)
    if settings is not None and command.language is not None:
        tables.notifications.put_settings(replace(settings, language=command.language))
    before = tables.accounts.choices.get(user_id) or OwnChoices(user_id)
    changes = {name: value for name, value in asdict(command).items() if value is not None}
    return _chosen(tables, context, before, replace(before, **changes))


@rule(MarkInboxRead, by_token=False, step_up=False, waits_for_upgrade=True)
def mark_inbox_read(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: MarkInboxRead
) -> Outcome:
    """Advance the caller's inbox read marker. The marker never moves back, and always stays below the current log index."""
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    before = tables.accounts.choices.get(user_id) or OwnChoices(user_id)
    index = max(before.inbox_read_index, min(command.index, context.index - 1))
    return _chosen(tables, context, before, replace(before, inbox_read_index=index))


@rule(Follow, by_token=True, step_up=False, waits_for_upgrade=True)
def follow(tables: Tables, context: ApplyContext, envelope: Envelope, command: Follow) -> Outcome:
    """Set the users whom the caller follows.

    Only users who are visible to the caller can be added; hidden and unknown users get the same refusal. A followed user who
    has since become hidden may stay on the list, but causes no notifications.
    """
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    colleague_ids = command.user_ids
    if (
        len(colleague_ids) > MAX_COLLEAGUES
        or len(set(colleague_ids)) < len(colleague_ids)
        or user_id in colleague_ids
    ):
        return context.refuse("malformed")
    before = tables.accounts.choices.get(user_id) or OwnChoices(user_id)
    added = [colleague_id for colleague_id in colleague_ids if colleague_id not in before.colleagues]
    if not all(
        colleague_id in tables.accounts.users and is_shown(tables, colleague_id, user_id)
        for colleague_id in added
    ):
        return context.refuse("user-not-found")
    at_follower_limit = [
        colleague_id
        for colleague_id in added
        if len(tables.accounts.followers.get(colleague_id, ())) >= MAX_FOLLOWERS
    ]
    displaced = {
        followed_id: _blocked_follower(tables, context, followed_id) for followed_id in at_follower_limit
    }
    if not all(displaced.values()):
        return context.refuse("too-many-notifications")
    for followed_id, follower_id in displaced.items():
        choices = tables.accounts.choices[follower_id]
        colleagues = tuple(other_id for other_id in choices.colleagues if other_id != followed_id)
        context.work += len(choices.colleagues)
        tables.accounts.put_choices(replace(choices, colleagues=colleagues))
    return _chosen(tables, context, before, replace(before, colleagues=colleague_ids))


def _blocked_follower(tables: Tables, context: ApplyContext, user_id: str) -> str:
    """Return the id of a blocked follower of the user, whom a new follower may displace; empty if there is none."""
    if tables.version < gates.BLOCKED_FOLLOWERS_DISPLACED:
        return ""
    followers, statuses = tables.accounts.followers[user_id], tables.accounts.statuses
    context.work += len(followers) // 4
    return min((key for key in followers if key in statuses and statuses[key].blocked_at_ms), default="")


def is_shown(tables: Tables, user_id: str, reader_id: str) -> bool:
    """Return whether the reader may see where the user sits."""
    choices = tables.accounts.choices.get(user_id)
    if choices is None or choices.shown_to != "groups":
        return choices is not None and choices.shown_to == "everybody"
    reader_groups = tables.accounts.groups_of(reader_id)
    return any(group_id in reader_groups for group_id in tables.accounts.groups_of(user_id))


@rule(AddDevice, by_token=True, step_up=False, waits_for_upgrade=True)
def add_device(tables: Tables, context: ApplyContext, envelope: Envelope, command: AddDevice) -> Outcome:
    """Register a browser for push notifications. At MAX_DEVICES, the user's oldest device is replaced."""
    device = command.device
    texts = (device.endpoint, device.public_key, device.auth, device.kid)
    if (
        not 0 < len(device.id) <= MAX_ID_CHARS
        or device.revision
        or not all(0 < len(text) <= MAX_DEVICE_CHARS for text in texts)
    ):
        return context.refuse("malformed")
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    before = tables.accounts.choices.get(user_id) or OwnChoices(user_id)
    if any(replace(registered, revision="") == device for registered in before.devices):
        return Outcome("ok", context.index, len(context.events))
    others = [other for other in before.devices if other.id != device.id][1 - MAX_DEVICES :]
    devices = (*others, replace(device, revision=context.revision))
    return _chosen(tables, context, before, replace(before, devices=devices))


@rule(RemoveDevice, by_token=True, step_up=False, grows=False, waits_for_upgrade=True)
def remove_device(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: RemoveDevice
) -> Outcome:
    """Unregister a browser. A no-op if it is not registered."""
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    before = tables.accounts.choices.get(user_id) or OwnChoices(user_id)
    others = tuple(device for device in before.devices if device.id != command.device_id)
    return _chosen(tables, context, before, replace(before, devices=others))


def _chosen(tables: Tables, context: ApplyContext, before: OwnChoices, after: OwnChoices) -> Outcome:
    """Store the user's preferences and emit an event, unless they are unchanged."""
    position = len(context.events)
    if after != before:
        tables.accounts.put_choices(after)
        record_change(tables, context, before, after)
    return Outcome("ok", context.index, position)


def record_change(tables: Tables, context: ApplyContext, before: OwnChoices, after: OwnChoices) -> None:
    """Emit an event for a user whose preferences have changed, and for each deputy whom the change removes."""
    context.record(ChoicesChanged(after.user_id, context.now_ms))
    if tables.version >= gates.FORMER_DEPUTY_NOTIFIED:
        for deputy_id in before.deputies:
            if deputy_id not in after.deputies and deputy_id not in tables.accounts.erasing:
                context.record(ChoicesChanged(deputy_id, context.now_ms))
