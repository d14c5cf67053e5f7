"""Worst cases of the commands for accounts, sessions, groups and single sign-on."""

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.audit.model import NoteAct
from deskraft.statemachine.accounts.choices.model import (
    AddDevice,
    Device,
    Follow,
    MarkInboxRead,
    RemoveDevice,
    SetDeputies,
    SetFavourites,
    SetListed,
    SetLocale,
    ShowTo,
)
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.departures.model import Leaving, SetLastDay
from deskraft.statemachine.accounts.display_names.model import SetDisplayName
from deskraft.statemachine.accounts.factors import model as factors
from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup, RemoveGroup
from deskraft.statemachine.accounts.login_throttle.model import CountLogIns
from deskraft.statemachine.accounts.password_recovery.model import AskReset, FinishReset, RecoverAdministrator
from deskraft.statemachine.accounts.personal_invitations.model import (
    AcceptInvitation,
    InvitePeople,
    PersonalLink,
)
from deskraft.statemachine.accounts.registration import model as registration
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.security_log import model as security_log
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount, RemoveServiceAccount
from deskraft.statemachine.accounts.sessions.model import (
    CloseSession,
    FactorProof,
    OpenSession,
    RotateSession,
)
from deskraft.statemachine.accounts.sso import model as sso
from deskraft.statemachine.accounts.sso_settings.model import (
    PutProvider,
    RemoveProvider,
    ResealSecret,
    Sealed,
    SeedProviders,
    SetBreakGlass,
)
from deskraft.statemachine.accounts.tokens import model as access_tokens
from deskraft.statemachine.accounts.user_limits.model import OwnPolicy, SetLimits
from deskraft.statemachine.accounts.users.model import (
    ChangePassword,
    EndAllSessions,
    EndSessions,
    EndSessionsOf,
    EraseAccount,
    Listing,
    ResetPassword,
    SetBlocked,
    SetRole,
    SetStaff,
)
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.passes.model import AccountKey, LedgerLine
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.delivery.calendars.model import CloseCalendar, OpenCalendar
from deskraft.statemachine.delivery.notifications.model import unsubscribed
from deskraft.statemachine.imports.model import HeldRow, HeldRows, ImportPeople, NewPerson
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.versions import SINCE
from scripts.tools.benchmarks.worst.accounts import PROVIDER, RECOVERY_HASHES, favourites
from scripts.tools.benchmarks.worst.office import (
    ADMIN,
    GENEROUS,
    MEMBER,
    ORIGIN,
    REGULAR,
    SPACE,
    Office,
    secret_hash,
)
from scripts.tools.benchmarks.worst.registry import command, fixed
from scripts.tools.model.builders import DAY_MS

NEW_HASH = secret_hash("new")
CLAIMS = sso.Claims(PROVIDER.id, PROVIDER.issuer, "new", "sid", "new", "new", "new@example.com", ())
REQUEST_RESET = AskReset("new", NEW_HASH, MEMBER, "network")

fixed(RegisterUser("new", "new", "new", "hash", invitation=secret_hash("i0")))
fixed(OpenSession("new", REGULAR, f"hash-{REGULAR}", "stronger", DAY_MS))
fixed(RotateSession(f"s-{MEMBER}", 0, DAY_MS))
fixed(CloseSession(), by=MEMBER)
fixed(ChangePassword(f"hash-{MEMBER}", "new"), by=MEMBER)
fixed(EndSessions(""), by=MEMBER)
fixed(EndSessionsOf(MEMBER))
fixed(EndAllSessions(tokens=True))
fixed(SetBlocked(MEMBER, blocked=True))
fixed(SetLastDay(MEMBER, limits.MAX_LAST_DAY))
fixed(ResetPassword(MEMBER, "new"))
fixed(SetRole(MEMBER, "admin"))
fixed(SetLimits(MEMBER, (OwnPolicy(SPACE, GENEROUS),), (0, 0)))
fixed(PutGroup("new", "New", new=True))
fixed(RemoveGroup("g1"))
fixed(ShowTo("groups"), by=MEMBER)
fixed(SetListed(listed=False), by=MEMBER)
fixed(SetLocale("ru", "12", "24"), by=MEMBER)
fixed(MarkInboxRead(1), by=MEMBER)
fixed(AddDevice(Device("new", "https://push.example/", "key", "auth", "en", "kid")), by=MEMBER)
fixed(RemoveDevice("new"), by=MEMBER)
fixed(EraseAccount(f"hash-{MEMBER}"), by=MEMBER)
fixed(CountLogIns(tuple((f"l{number}", 1) for number in range(limits.MAX_KEYS_COUNTED))))
fixed(NoteAct("member-added", "n4", ""))
fixed(OpenCalendar("new", NEW_HASH), by=MEMBER)
fixed(CloseCalendar("own"), by=MEMBER)
fixed(REQUEST_RESET)

fixed(DeleteAccount(REGULAR))
fixed(
    registration.SetRegistration(
        registration.RegistrationRule(
            "domain", tuple(f"d{number}.example" for number in range(limits.MAX_MAIL_DOMAINS))
        )
    )
)
fixed(registration.SeedRegistration(registration.RegistrationRule("invitation")))
fixed(registration.Invite("new", NEW_HASH, "user", ("g0",), 1, DAY_MS, "", "en"))
fixed(registration.WithdrawInvitation("i0"))
fixed(registration.AskToRegister("new", NEW_HASH, "new@example.com", "en", "network"))

fixed(access_tokens.MakeToken("new", "New", NEW_HASH, ("read",), DAY_MS), by=MEMBER)
fixed(access_tokens.RevokeToken(f"t-{MEMBER}-0"), by=MEMBER)
fixed(access_tokens.NoteTokenUse(f"t-{MEMBER}-0"))
fixed(AddServiceAccount("new", "new", "new", "user", ""))
fixed(RemoveServiceAccount("robot"))

fixed(factors.AddFactor(factors.Factor("new", "App", b"seed", None), RECOVERY_HASHES), by=REGULAR)
fixed(factors.RemoveFactor("app"), by=MEMBER)
fixed(factors.KeepFactor("app"), by=MEMBER)
fixed(factors.RenewRecoveryCodes(RECOVERY_HASHES), by=MEMBER)
fixed(factors.StepUp(FactorProof("totp", "app", 1)), by=MEMBER)
fixed(factors.PasskeyLogIn("new", MEMBER, DAY_MS, FactorProof("passkey", "key", 1)))
fixed(factors.ResetFactors(MEMBER))
fixed(factors.RequireFactors("everybody"))

fixed(
    security_log.NoteFailures(
        (security_log.Failure("log-in-failed", MEMBER, "", "", 1, ORIGIN),) * limits.MAX_FAILURES_NOTED
    )
)

fixed(PutProvider(replace(PROVIDER, name="Renamed")))
fixed(RemoveProvider(PROVIDER.id))
fixed(SeedProviders((PROVIDER,) * limits.MAX_PROVIDERS))
fixed(ResealSecret(PROVIDER.id, Sealed((), (), b""), Sealed((), (), b"new")))
fixed(SetBreakGlass((ADMIN,)))
fixed(sso.ProviderLogIn("flow", replace(CLAIMS, subject="p2", groups=("admins",)), "new", "new", DAY_MS))
fixed(sso.ProviderLogOut(PROVIDER.id, REGULAR, "", "token"))
fixed(sso.LinkIdentity("flow", CLAIMS), by=MEMBER)
fixed(SetDisplayName(REGULAR, "я" * limits.MAX_DISPLAY_NAME_CHARS))
fixed(sso.UnlinkIdentity(REGULAR, PROVIDER.id))


@command(SetStaff)
def _set_staff(office: Office) -> Command:
    return SetStaff(MEMBER, tuple(office.state.spaces.by_id))


@command(ChangeGroup)
def _add_waiters_to_group(office: Office) -> Command:
    count = min(office.size.request(limits.MAX_GROUP_CHANGES), len(office.people) // 2)
    return ChangeGroup("g0", (MEMBER, *office.people[1:count]), ())


@command(SetFavourites, by=MEMBER)
def _set_favourites(office: Office) -> Command:
    return SetFavourites(favourites(office))


@command(SetDeputies, by=MEMBER)
def _set_deputies(office: Office) -> Command:
    return SetDeputies(tuple(office.people[: limits.MAX_DEPUTIES]))


@command(Follow, by=MEMBER)
def _follow(office: Office) -> Command:
    return Follow(tuple(office.people[: office.size.request(limits.MAX_COLLEAGUES)]))


@command(ImportPeople)
def _import_people(office: Office) -> Command:
    names = (f"new{number}" for number in range(office.size.request(limits.MAX_IMPORTED)))
    groups = tuple(sorted(office.groups[2 : 2 + limits.MAX_GROUPS_PER_USER]))
    domain = "@example.com" if office.state.version >= SINCE["NewPerson.address"] else ""
    listing = Listing("id", "", groups, True) if office.state.version >= SINCE["Listing"] else None
    # Rows beyond the room for addresses have none, because one refused row would stop the import early.
    room = limits.MAX_NOTIFICATIONS - len(office.state.notifications.settings)
    people = [
        NewPerson(
            name, name, name, groups, True, name, name + domain if domain and at < room else "", listing
        )
        for at, name in enumerate(names)
    ]
    # The first rows rename, regroup and block people who have sessions and wait for seats.
    existing = (REGULAR, MEMBER, *office.people[1:])[: min(limits.MAX_IMPORTED_UPDATES, len(people) // 2)]
    leaving = Leaving(has_ended=True) if office.state.version >= SINCE["Leaving"] else None
    for at, user_id in enumerate(dict.fromkeys(existing) if listing else ()):
        user = office.state.accounts.users[user_id]
        joined = groups[: limits.MAX_GROUPS_PER_USER - len(office.state.accounts.groups_of(user_id))]
        people[at] = NewPerson(
            user.id, user.login, user.login_key, joined, True, "Renamed", "", Listing("id"), leaving=leaving
        )
    return ImportPeople(tuple(people), held=_held_rows(office))


@command(ImportPeople, "puts many addresses in doubt")
def _doubt_addresses(office: Office) -> Command:
    user_ids = office.people[: office.size.request(limits.MAX_HELD_ACCOUNTS)]
    for user_id in user_ids:
        settings = unsubscribed(user_id, f"{user_id}@example.com", "en")
        office.state.notifications.put_settings(replace(settings, confirmed=True, revision="1.1"))
    is_storable = office.state.version >= SINCE["HeldRows"]
    row = HeldRow(key="row", question="new", line=2, address="", doubted_ids=tuple(user_ids))
    return ImportPeople((), held=HeldRows((row,)) if is_storable else None)


def _held_rows(office: Office) -> HeldRows | None:
    if office.state.version < SINCE["HeldRows"]:
        return None
    doubted_ids = tuple(office.people[: limits.MAX_HELD_ACCOUNTS // limits.MAX_HELD_ROWS])
    lines = range(office.size.request(limits.MAX_HELD_ROWS))
    rows = tuple(
        HeldRow(
            key=f"row{line}",
            question="new",
            line=line,
            address=f"held{line}@example.com",
            doubted_ids=doubted_ids,
        )
        for line in lines
    )
    return HeldRows(rows)


@command(InvitePeople)
def _invite_people(office: Office) -> Command:
    """Build the largest emailed invitation batch, in which each invitation replaces an earlier one."""
    names = [f"new{number}" for number in range(office.size.request(limits.MAX_IMPORTED))]
    office.prepare(
        ImportPeople(tuple(NewPerson(name, name, name, address=f"{name}@example.com") for name in names))
    )
    for invitation_id in list(office.state.registration.invitations)[: len(names)]:
        office.state.registration.drop(invitation_id)

    def invitations(batch_id: str) -> InvitePeople:
        links = tuple(PersonalLink(name, secret_hash(batch_id + name)) for name in names)
        return InvitePeople(batch_id, links, DAY_MS, by_mail=True, language="en")

    office.prepare(invitations("first"))
    return invitations("second")


@command(AcceptInvitation)
def _accept_invitation(office: Office) -> Command:
    office.prepare(ImportPeople((NewPerson("new", "new", "new", address="new@example.com"),)))
    office.prepare(InvitePeople("new", (PersonalLink("new", NEW_HASH),), DAY_MS, by_mail=True, language="en"))
    return AcceptInvitation(NEW_HASH, "new")


@command(FinishReset)
def _finish_reset(office: Office) -> Command:
    office.prepare(REQUEST_RESET)
    return FinishReset(NEW_HASH, "new")


@command(RecoverAdministrator)
def _recover_administrator(office: Office) -> Command:
    office.prepare(SetRole(MEMBER, "admin"))
    return RecoverAdministrator(MEMBER, office.state.now_ms, "new")


@command(security_log.DisownRecord, by=MEMBER)
def _disown(office: Office) -> Command:
    return security_log.DisownRecord(max(office.state.security.by_party[MEMBER]))


@command(sso.AnswerApplicant)
def _decide_applicant(office: Office) -> Command:
    names = [f"new{number}" for number in range(office.size.table(limits.MAX_APPLICANTS))]
    for name in names:
        office.state.sso.add_applicant(sso.Applicant(name, replace(CLAIMS, subject=name), office.now_ms))
    return sso.AnswerApplicant(names[-1], approved=True, login="new", login_key="new", existing=False)


@command(DeleteAccount, "of an author of many histories and grants")
def _delete_author(office: Office) -> Command:
    state, key = office.state, AccountKey(MEMBER, "", "day")
    context = ApplyContext(state.index, office.now_ms)
    for number in range(2 * limits.ERASED_AUTHOR_ROWS_PER_ENTRY):
        booking = office.held_by_waiters[number % len(office.held_by_waiters)]
        history.note(state, context, booking, booking, "moved", REGULAR, "A reason")
        line = LedgerLine(state.passes.count + 1, office.now_ms, key, "granted", 1, 1, 0, by_user_id=REGULAR)
        state.passes.add_line(line)
    return DeleteAccount(REGULAR)
