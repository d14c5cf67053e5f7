"""The snapshot tables of users, their groups, limits and preferences, and registration."""

from deskraft.statemachine.accounts.choices.model import OwnChoices
from deskraft.statemachine.accounts.deletion.model import LapseSweep, UnusedAccount
from deskraft.statemachine.accounts.departures.model import Departure
from deskraft.statemachine.accounts.groups.model import Group
from deskraft.statemachine.accounts.registration.model import Invitation, RegistrationRule
from deskraft.statemachine.accounts.service_accounts.model import ServiceAccount
from deskraft.statemachine.accounts.user_limits.model import OwnLimits
from deskraft.statemachine.accounts.users.model import AccountStatus, User
from deskraft.statemachine.imports.model import HeldRow
from deskraft.statemachine.snapshot.frames import require
from deskraft.statemachine.snapshot.personal_data import (
    ACTS_ON_OTHERS,
    DERIVED,
    NOT_PERSONAL,
    Erasure,
    PersonalData,
)
from deskraft.statemachine.snapshot.tables.registry import table
from deskraft.statemachine.store.frozen_view import listed, records
from deskraft.statemachine.store.tables import Tables


@table("groups", Group, lambda tables, _: listed(tables.accounts.groups.values()), NOT_PERSONAL)
def _load_group(tables: Tables, group: Group) -> None:
    require(group.id not in tables.accounts.groups, "duplicate group")
    tables.accounts.put_group(group)


@table(
    "users",
    User,
    lambda tables, view: records(tables.accounts.user_ids, view.users_before, tables.accounts.users),
    PersonalData("login, name and password hash", Erasure.KEEPS_ID, "profile"),
)
def _load_user(tables: Tables, user: User) -> None:
    require(
        user.id not in tables.accounts.users and user.login_key not in tables.accounts.users_by_login,
        "duplicate user",
    )
    require(bool(user.login_key) == bool(user.password_hash), "partially erased user")
    tables.accounts.put_user(user)


@table(
    "standings",
    AccountStatus,
    lambda tables, _: listed(tables.accounts.statuses.values()),
    PersonalData("block, groups, staff roles, and the entry in the staff list", Erasure.DELETED, "profile"),
)
def _load_account_status(tables: Tables, account_status: AccountStatus) -> None:
    require(account_status.user_id not in tables.accounts.statuses, "duplicate account status")
    require(account_status.user_id in tables.accounts.users, "account status for an unknown user")
    require(
        all(group_id in tables.accounts.groups for group_id in account_status.groups),
        "user in an unknown group",
    )
    tables.accounts.put_account_status(account_status)


@table(
    "own_limits",
    OwnLimits,
    lambda tables, _: listed(tables.accounts.own_limits.values()),
    PersonalData("limits and bans", Erasure.DELETED, "profile"),
)
def _load_own_limits(tables: Tables, limits: OwnLimits) -> None:
    require(limits.user_id not in tables.accounts.own_limits, "duplicate user limits")
    require(limits.user_id in tables.accounts.users, "limits for an unknown user")
    tables.accounts.put_own_limits(limits)


@table(
    "departures",
    Departure,
    lambda tables, _: listed(tables.departures.by_user.values()),
    PersonalData("the last day of a membership", Erasure.DELETED, "profile"),
)
def _load_departure(tables: Tables, departure: Departure) -> None:
    require(departure.user_id not in tables.departures.by_user, "duplicate last day")
    require(departure.user_id in tables.accounts.users, "last day of an unknown user")
    tables.departures.put(departure)


@table(
    "choices",
    OwnChoices,
    lambda tables, _: listed(tables.accounts.choices.values()),
    PersonalData("favourites, deputies, colleagues, devices and locale", Erasure.DELETED, "favourites"),
)
def _load_choices(tables: Tables, choices: OwnChoices) -> None:
    require(choices.user_id not in tables.accounts.choices, "duplicate user preferences")
    user_ids = {choices.user_id, *choices.deputies, *choices.colleagues}
    require(user_ids <= tables.accounts.users.keys(), "preferences for an unknown user")
    tables.accounts.put_choices(choices)


@table("guests_forgotten", int, lambda tables, _: listed(tables.accounts.guests_forgotten), NOT_PERSONAL)
def _load_guests_forgotten(tables: Tables, at_ms: int) -> None:
    require(not tables.accounts.guests_forgotten, "duplicate guest erasure time")
    tables.accounts.note_forgotten_guests(at_ms)


@table("registration", RegistrationRule, lambda tables, _: listed(tables.registration.rules), NOT_PERSONAL)
def _load_registration(tables: Tables, rule: RegistrationRule) -> None:
    require(not tables.registration.rules, "duplicate registration rule")
    tables.registration.rules = [rule]


@table("lapse_sweep", LapseSweep, lambda tables, _: listed(tables.registration.sweeps), NOT_PERSONAL)
def _load_lapse_sweep(tables: Tables, sweep: LapseSweep) -> None:
    require(tables.registration.rule.lapse_days > 0, "sweep of unused accounts although they never expire")
    tables.registration.put_sweep(sweep)


@table(
    "unused_accounts",
    UnusedAccount,
    lambda tables, _: listed(tables.registration.unused.values()),
    PersonalData("since when an account is unused", Erasure.DELETED, DERIVED),
)
def _load_unused_account(tables: Tables, unused: UnusedAccount) -> None:
    require(unused.user_id in tables.accounts.users, "unused-account record for an unknown user")
    tables.registration.unused[unused.user_id] = unused


@table(
    "invitations",
    Invitation,
    lambda tables, _: listed(tables.registration.invitations.values()),
    PersonalData(
        "the inviter; an invitee's name and address, until it is used or ends",
        Erasure.DELETED,
        ACTS_ON_OTHERS,
    ),
)
def _load_invitation(tables: Tables, invitation: Invitation) -> None:
    store = tables.registration
    require(invitation.id not in store.invitations, "duplicate invitation")
    require(invitation.secret_hash not in store.by_hash, "duplicate invitation secret")
    inviter_id = invitation.by_user_id
    require(not inviter_id or inviter_id in tables.accounts.users, "invitation from an unknown user")
    if invitation.user_id:
        require(invitation.user_id in tables.accounts.users, "an invitation into an unknown account")
        require(invitation.user_id not in store.by_account, "two invitations into one account")
    store.put(invitation)


@table(
    "service_accounts",
    ServiceAccount,
    lambda tables, _: listed(tables.accounts.services.values()),
    PersonalData("descriptions of service accounts", Erasure.DELETED, ACTS_ON_OTHERS),
)
def _load_service_account(tables: Tables, service: ServiceAccount) -> None:
    require(service.user_id not in tables.accounts.services, "duplicate service account")
    require(service.user_id in tables.accounts.users, "service account for an unknown user")
    tables.put_service(service)


@table(
    "held_rows",
    HeldRow,
    lambda tables, _: listed(tables.held_rows.by_key.values()),
    PersonalData(
        "the address and the possible accounts of a staff list's row, while it waits",
        Erasure.ANONYMISED,
        ACTS_ON_OTHERS,
    ),
)
def _load_held_row(tables: Tables, row: HeldRow) -> None:
    require(row.key not in tables.held_rows.by_key, "duplicate held row")
    require({*row.user_ids, *row.doubted_ids} <= tables.accounts.users.keys(), "held row of an unknown user")
    tables.held_rows.put(row)
