"""Fills the account, log and event delivery tables of an `Office`."""

from msgspec.structs import replace

from deskraft.api.auth.feed_secrets import FeedSecrets, hash_of
from deskraft.node.config.keyring import Keyring
from deskraft.statemachine import limits
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.choices.model import OwnChoices
from deskraft.statemachine.accounts.factors.model import Factor, Passkey, UserFactors
from deskraft.statemachine.accounts.groups.model import Group
from deskraft.statemachine.accounts.login_throttle.model import LoginFailures
from deskraft.statemachine.accounts.password_recovery.model import PendingReset
from deskraft.statemachine.accounts.registration.model import Invitation
from deskraft.statemachine.accounts.security_log import rules as security_log
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.sso.model import LinkedIdentity, ProviderSession, UsedFlow
from deskraft.statemachine.accounts.sso_settings.model import Provider, PutProvider
from deskraft.statemachine.accounts.tokens.model import AccessToken
from deskraft.statemachine.accounts.users.model import AccountStatus
from deskraft.statemachine.booking.approval.model import OpenRequest
from deskraft.statemachine.cluster.organisation.model import Logo, SetOrganisation
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.delivery.address_consent.model import CodesAsked, Declined
from deskraft.statemachine.delivery.address_consent.rules import DECLINED_MS
from deskraft.statemachine.delivery.calendars.model import OpenCalendar
from deskraft.statemachine.delivery.notifications.model import Notifications
from deskraft.statemachine.delivery.sinks.model import CreateWebhook
from deskraft.statemachine.delivery.sinks.undelivered import DeadLetter, PendingRetry
from deskraft.statemachine.spaces.kiosks.model import AddKiosk
from deskraft.statemachine.spaces.pictures.model import PutPicture
from deskraft.statemachine.versions import SINCE
from scripts.tools.benchmarks.worst import passes
from scripts.tools.benchmarks.worst.office import (
    ADMIN,
    MEMBER,
    ORIGIN,
    REGULAR,
    REVISION,
    SPACE,
    Office,
    secret_hash,
)
from scripts.tools.model.builders import DAY_MS, HOUR_MS

SECRET = Keyring(["the secret of a benchmark, which protects nothing at all"])
OWN_FEED, SPACE_FEED, KIOSK_KEY = "o" * 43, "s" * 43, "k" * 43
RECOVERY_HASHES = tuple(secret_hash(f"code{number}") for number in range(limits.RECOVERY_CODES))
PROVIDER = Provider(
    "idp", "IdP", "https://idp.example", "deskraft", None, ("openid",), "login", "email", "groups", "admins", "", (), "approve", 12
)  # fmt: skip
PICTURE = PutPicture(SPACE, "", "image/png", 100, 100, 100, bytes(limits.MAX_PICTURE_BYTES))
MONTH = 2027 * 12


def fill(office: Office) -> Office:
    """Fill the account, log, delivery and pass tables of `office`, and return it."""
    _add_single_rows(office)
    _add_groups(office)
    _add_people(office)
    _add_members(office)
    _add_logs(office)
    _add_sinks(office)
    passes.fill(office)
    return office


def _add_single_rows(office: Office) -> None:
    office.prepare(PutProvider(PROVIDER))
    office.prepare(PICTURE)
    if office.state.version >= SINCE["SetOrganisation"]:
        office.prepare(
            SetOrganisation("Office", Logo("image/png", 100, 100, bytes(limits.MAX_PICTURE_BYTES)))
        )
    office.prepare(AddServiceAccount("robot", "robot", "robot", "user", ""))
    office.prepare(OpenCalendar("own", hash_of(OWN_FEED)), MEMBER)
    office.prepare(OpenCalendar("space", hash_of(SPACE_FEED), SPACE, "", names=True))
    office.prepare(AddKiosk("kiosk", SPACE, "", "Lobby", initials=True, secret_hash=hash_of(KIOSK_KEY)))
    for number in range(office.size.request(limits.MAX_KIOSKS_PER_SPACE - 2)):
        office.prepare(
            AddKiosk(
                f"kiosk{number}",
                SPACE,
                "",
                "Door",
                initials=False,
                secret_hash=hash_of(FeedSecrets(SECRET).new(f"kiosk{number}")),
            )
        )


def _add_groups(office: Office) -> None:
    accounts = office.state.accounts
    for group_id in office.groups:
        accounts.put_group(Group(group_id, group_id, REVISION))
    room = limits.MAX_GROUP_MEMBERS - limits.MAX_GROUP_CHANGES
    for person in office.people[-min(room, len(office.people) // 2) :]:
        accounts.put_account_status(AccountStatus(person, groups=tuple(office.groups[:2])))
    for person in office.people[-office.size.table(1_000) :]:
        accounts.put_account_status(AccountStatus(person, groups=tuple(office.groups[:2]), staff_of=(SPACE,)))


def _add_people(office: Office) -> None:
    """Give every user a single sign-on session, notification settings and `MEMBER` as deputy, and an access token up to the token limit."""
    state, size, now_ms = office.state, office.size, office.now_ms
    for person in office.people:
        _add_session(office, f"s-{person}", person)
        state.sso.add_session(ProviderSession(f"s-{person}", PROVIDER.id, person, now_ms + DAY_MS))
        state.sso.put_identity(LinkedIdentity(PROVIDER.id, person, person, now_ms))
        state.notifications.put_settings(_settings(person))
        state.accounts.put_choices(OwnChoices(person, deputies=(MEMBER,), shown_to="everybody"))
    for person in office.people[: limits.MAX_TOKENS - 3 * limits.MAX_TOKENS_PER_USER]:
        _add_token(office, f"t-{person}", person)
    for number in range(size.table(limits.MAX_FAILURE_ROWS)):
        state.accounts.put_login_failures(LoginFailures(f"a{number}", 1, now_ms))
    for number in range(size.table(limits.MAX_INVITATIONS - 1)):
        name = f"i{number}"
        state.registration.put(
            Invitation(
                name,
                secret_hash(name),
                ADMIN,
                "user",
                (),
                1,
                "",
                "en",
                now_ms,
                now_ms + 2 * HOUR_MS,
                REVISION,
            )
        )


def _add_members(office: Office) -> None:
    state, now_ms = office.state, office.now_ms
    for user_id in (MEMBER, REGULAR):
        for number in range(limits.MAX_SESSIONS_PER_USER - 1):
            _add_session(office, f"s-{user_id}-{number}", user_id)
        for number in range(limits.MAX_TOKENS_PER_USER - 1):
            _add_token(office, f"t-{user_id}-{number}", user_id)
        state.notifications.put_settings(_settings(user_id))
        state.accounts.put_choices(
            OwnChoices(user_id, favourites=favourites(office)[1:], shown_to="everybody")
        )
    state.sso.put_identity(LinkedIdentity(PROVIDER.id, REGULAR, REGULAR, now_ms))
    factors = (Factor("app", "App", b"seed", None), Factor("key", "Key", b"", Passkey(b"id", b"key", 0)))
    for user_id in (MEMBER, ADMIN):
        fresh = ((f"s-{user_id}", now_ms + limits.STEP_UP_MS),)
        state.accounts.put_factors(UserFactors(user_id, factors, RECOVERY_HASHES, fresh=fresh))


def favourites(office: Office) -> tuple[tuple[str, str], ...]:
    """Return the largest allowed list of favourites, taken from the last seats of the space."""
    return tuple(
        (SPACE, seat.id) for seat in office.space.seats[-office.size.request(limits.MAX_FAVOURITES) :]
    )


def add_requests(office: Office, due_ms: int, count: int) -> None:
    """Turn `count` bookings of waitlisted users into approval requests that lapse at `due_ms`."""
    for booking in office.held_by_waiters[:count]:
        office.state.bookings.move(replace(booking, status="requested"))
        office.state.requests.put(OpenRequest(booking.id, due_ms))


def add_expiring_rows(office: Office) -> None:
    """Give every user a reset link, and fill the tables of used login flows, email counters and opt-outs. All rows expire within a day."""
    state, size, now_ms = office.state, office.size, office.now_ms
    for person in office.people:
        state.accounts.put_reset(PendingReset(person, person, secret_hash(person), now_ms, REVISION))
    for number in range(size.table(limits.MAX_USED_FLOWS)):
        state.sso.use(UsedFlow(f"flow{number}", now_ms))
    for number in range(size.table(limits.MAX_CODE_ROWS)):
        state.notifications.put_codes_asked(CodesAsked(f"network{number}", 1, now_ms))
    for number in range(size.table(limits.MAX_DECLINED)):
        state.notifications.put_declined(Declined(f"mailbox{number}", now_ms + DAY_MS - DECLINED_MS))


def _settings(user_id: str) -> Notifications:
    address = f"{user_id}@example.com"
    return Notifications(
        user_id, address, "en", ("confirmed",), 30, True, 0, 0, REVISION, MONTH, ("requests",)
    )


def _add_session(office: Office, session_id: str, user_id: str) -> None:
    now_ms = office.now_ms
    office.state.accounts.add_session(
        Session(session_id, user_id, 0, now_ms, now_ms, now_ms + 2 * HOUR_MS, REVISION)
    )


def _add_token(office: Office, token_id: str, user_id: str) -> None:
    now_ms = office.now_ms
    token = AccessToken(
        token_id,
        user_id,
        "Token",
        secret_hash(token_id),
        ("read",),
        now_ms,
        now_ms + 2 * HOUR_MS,
        0,
        REVISION,
    )
    office.state.accounts.put_token(token)


def _add_logs(office: Office) -> None:
    """Fill the audit log with records from as many different users as possible, and the security log with records about `MEMBER`."""
    state, people = office.state, office.people
    for number in range(office.size.table(limits.MAX_AUDIT_RECORDS)):
        person = people[number % len(people)]
        audit.record(state, state.index, number, person, "visibility-changed", person, "everybody")
    state.index += 1
    context = ApplyContext(state.index, office.now_ms)
    for fact in (
        security_log.Fact("logged-in", MEMBER, actor=MEMBER),
        security_log.Fact("log-in-failed", MEMBER, anonymous=True),
    ):
        for _ in range(office.size.table(limits.MAX_EXPENDABLE_RECORDS)):
            security_log.record(state, context, fact, ORIGIN)


def _add_sinks(office: Office) -> None:
    state, size = office.state, office.size
    held, dead = (
        size.table(limits.MAX_HELD_EVENTS - limits.MAX_SETTLED_ROWS),
        size.table(limits.MAX_DEAD_LETTERS),
    )
    rows = state.feed.after((0, 0), held + dead)
    for number in range(limits.MAX_SINKS - 1):
        sink_id = f"hook{number}"
        office.prepare(CreateWebhook(sink_id, "https://hooks.example/", "", (), (), "key"))
        state.outbox.put_sink(replace(state.outbox.sinks[sink_id], cursor=rows[-1][:2]))
        for index, position, event in rows[:held]:
            state.outbox.put_held(
                PendingRetry(sink_id, (index, position), event, 1, office.now_ms, "refused")
            )
        for index, position, event in rows[held:]:
            state.outbox.put_dead_letter(
                DeadLetter(sink_id, (index, position), event, 9, office.now_ms, "refused")
            )
