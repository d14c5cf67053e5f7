"""The worst cases of the commands about accounts, sessions, groups and single sign-on."""

from __future__ import annotations

from msgspec.structs import replace

from deskraft.statemachine import commands as c
from deskraft.statemachine import limits
from deskraft.statemachine.commands import Command
from deskraft.statemachine.commands import accounts as a
from deskraft.statemachine.records import (
    Device,
    FactorProof,
    access_tokens,
    factors,
    registration,
    security_log,
    sso,
)
from deskraft.statemachine.records.calendar_feed import CloseCalendar, OpenCalendar
from deskraft.statemachine.records.password_recovery import AskReset, FinishReset
from deskraft.statemachine.records.spaces import OwnPolicy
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
ASK_RESET = AskReset("new", NEW_HASH, MEMBER, "network")

fixed(c.RegisterUser("new", "new", "new", "hash", invitation=secret_hash("i0")))
fixed(c.OpenSession("new", REGULAR, f"hash-{REGULAR}", "stronger", DAY_MS))
fixed(c.RotateSession(f"s-{MEMBER}", 0, DAY_MS))
fixed(c.CloseSession(), by=MEMBER)
fixed(a.ChangePassword(f"hash-{MEMBER}", "new"), by=MEMBER)
fixed(a.EndSessions(""), by=MEMBER)
fixed(a.EndSessionsOf(MEMBER))
fixed(a.EndAllSessions(tokens=True))
fixed(a.SetBlocked(MEMBER, blocked=True))
fixed(a.ResetPassword(MEMBER, "new"))
fixed(a.SetRole(MEMBER, "admin"))
fixed(a.SetLimits(MEMBER, (OwnPolicy(SPACE, GENEROUS),), (0, 0)))
fixed(a.PutGroup("new", "New", new=True))
fixed(a.RemoveGroup("g1"))
fixed(a.ShowTo("groups"), by=MEMBER)
fixed(a.AddDevice(Device("new", "https://push.example/", "key", "auth", "en", "kid")), by=MEMBER)
fixed(a.RemoveDevice("new"), by=MEMBER)
fixed(a.EraseAccount(f"hash-{MEMBER}"), by=MEMBER)
fixed(a.CountLogIns(tuple((f"l{number}", 1) for number in range(limits.MAX_KEYS_COUNTED))))
fixed(a.NoteAct("member-added", "n4", ""))
fixed(OpenCalendar("new", NEW_HASH), by=MEMBER)
fixed(CloseCalendar("own"), by=MEMBER)
fixed(ASK_RESET)

fixed(registration.DeleteAccount(REGULAR))
fixed(
    registration.SetRegistration(
        registration.RegistrationRule(
            "domain", tuple(f"d{number}.example" for number in range(limits.MAX_MAIL_DOMAINS))
        )
    )
)
fixed(registration.Invite("new", NEW_HASH, "user", ("g0",), 1, DAY_MS, "", "en"))
fixed(registration.WithdrawInvitation("i0"))
fixed(registration.AskToRegister("new", NEW_HASH, "new@example.com", "en", "network"))

fixed(access_tokens.MakeToken("new", "New", NEW_HASH, ("read",), DAY_MS), by=MEMBER)
fixed(access_tokens.RevokeToken(f"t-{MEMBER}-0"), by=MEMBER)
fixed(access_tokens.NoteTokenUse(f"t-{MEMBER}-0"))
fixed(access_tokens.AddServiceAccount("new", "new", "new", "user", ""))
fixed(access_tokens.RemoveServiceAccount("robot"))

fixed(factors.AddFactor(factors.Factor("new", "App", b"seed", None), RECOVERY_HASHES), by=REGULAR)
fixed(factors.RemoveFactor("app"), by=MEMBER)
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

fixed(sso.PutProvider(replace(PROVIDER, name="Renamed")))
fixed(sso.RemoveProvider(PROVIDER.id))
fixed(sso.SeedProviders((PROVIDER,) * limits.MAX_PROVIDERS))
fixed(sso.ResealSecret(PROVIDER.id, sso.Sealed((), (), b""), sso.Sealed((), (), b"new")))
fixed(sso.SetBreakGlass((ADMIN,)))
fixed(sso.ProviderLogIn("flow", replace(CLAIMS, subject="p2", groups=("admins",)), "new", "new", DAY_MS))
fixed(sso.ProviderLogOut(PROVIDER.id, REGULAR, "", "token"))
fixed(sso.LinkIdentity("flow", CLAIMS), by=MEMBER)
fixed(sso.UnlinkIdentity(REGULAR, PROVIDER.id))


@command(a.SetStaff)
def _set_staff(office: Office) -> Command:
    return a.SetStaff(MEMBER, tuple(office.state.spaces.by_id))


@command(a.ChangeGroup)
def _add_waiters_to_group(office: Office) -> Command:
    count = min(office.size.request(limits.MAX_GROUP_CHANGES), len(office.people) // 2)
    return a.ChangeGroup("g0", (MEMBER, *office.people[1:count]), ())


@command(a.SetFavourites, by=MEMBER)
def _set_favourites(office: Office) -> Command:
    return a.SetFavourites(favourites(office))


@command(a.SetDeputies, by=MEMBER)
def _set_deputies(office: Office) -> Command:
    return a.SetDeputies(tuple(office.people[: limits.MAX_DEPUTIES]))


@command(a.Follow, by=MEMBER)
def _follow(office: Office) -> Command:
    return a.Follow(tuple(office.people[: office.size.request(limits.MAX_COLLEAGUES)]))


@command(a.ImportPeople)
def _import_people(office: Office) -> Command:
    names = (f"new{number}" for number in range(office.size.request(limits.MAX_IMPORTED)))
    groups = tuple(sorted(office.groups[2 : 2 + limits.MAX_GROUPS_PER_USER]))
    return a.ImportPeople(tuple(a.NewPerson(name, name, name, groups) for name in names))


@command(FinishReset)
def _finish_reset(office: Office) -> Command:
    office.prepare(ASK_RESET)
    return FinishReset(NEW_HASH, "new")


@command(security_log.DisownRecord, by=MEMBER)
def _disown(office: Office) -> Command:
    return security_log.DisownRecord(max(office.state.security.by_party[MEMBER]))


@command(sso.AnswerApplicant)
def _answer_applicant(office: Office) -> Command:
    names = [f"new{number}" for number in range(office.size.table(limits.MAX_APPLICANTS))]
    for name in names:
        office.state.sso.add_applicant(sso.Applicant(name, replace(CLAIMS, subject=name), office.now_ms))
    return sso.AnswerApplicant(names[-1], approved=True, login="new", login_key="new", existing=False)
