"""Users, their account status and their open sessions and feeds. No rules here."""

from __future__ import annotations

from bisect import insort
from collections import OrderedDict
from itertools import islice

from msgspec.structs import replace

from deskraft.statemachine.accounts.choices.model import OwnChoices
from deskraft.statemachine.accounts.factors.model import UserFactors
from deskraft.statemachine.accounts.groups.model import Group
from deskraft.statemachine.accounts.login_throttle.model import LoginFailures
from deskraft.statemachine.accounts.password_recovery.model import PendingReset
from deskraft.statemachine.accounts.service_accounts.model import ServiceAccount
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.sso.store import SsoStore
from deskraft.statemachine.accounts.tokens.model import AccessToken
from deskraft.statemachine.accounts.user_limits.model import OwnLimits
from deskraft.statemachine.accounts.users.model import AccountStatus, User
from deskraft.statemachine.delivery.calendars.model import CalendarFeed
from deskraft.statemachine.limits import RESET_MS
from deskraft.statemachine.store.discarded import Discarded
from deskraft.statemachine.store.expiry_queue import ExpiryQueue, expired_keys
from deskraft.statemachine.store.last_changes import SPACES, LastChanges
from deskraft.statemachine.store.paged_list import Pages
from deskraft.statemachine.store.pre_images import LivingViews
from deskraft.statemachine.store.scan_meter import ScanMeter

# Of rewriting one row: rules do that in loops, without an event for each.
CHOICES_WORK = 6
ACCOUNT_STATUS_WORK = 5
FAILURES_WORK = 4


class Sessions(dict[str, Session]):
    """Log-ins by id. `sessions[…]` finds an access token as well, so that a rule learns on whose behalf it is asked whichever it is. All else (`get`,
    `in`, walks, the length) knows log-ins alone.
    """

    def __init__(self, tokens: dict[str, AccessToken]) -> None:
        super().__init__()
        self.tokens = tokens

    def __missing__(self, session_id: str) -> Session:
        return self.tokens[session_id].session


class AccountStore:
    """Users, groups, standings, sessions, failed log-ins and calendar feeds."""

    def __init__(
        self, views: LivingViews, changes: LastChanges, sso: SsoStore, discarded: Discarded, meter: ScanMeter
    ) -> None:
        self._meter = meter
        self._discarded = discarded
        self._sso = sso
        self._views = views
        self._changes = changes
        self.users: dict[str, User] = {}
        self.groups: dict[str, Group] = {}  # in the order in which they were made
        self.tokens: dict[str, AccessToken] = {}  # by id, in the order in which they were made
        self.sessions = Sessions(self.tokens)
        self.services: dict[str, ServiceAccount] = {}  # by user, oldest first
        self.statuses: dict[str, AccountStatus] = {}  # by user, in the order of their revisions
        # By throttle key, quiet for longest first.
        self.login_failures: OrderedDict[str, LoginFailures] = OrderedDict()
        self.calendars: dict[str, dict[str, CalendarFeed]] = {}  # by user and id; no empty inner dicts
        self.guests_forgotten: list[int] = []  # when that happened last
        self.own_limits: dict[str, OwnLimits] = {}  # by user, in the order in which they were set
        self.choices: dict[str, OwnChoices] = {}  # by user, in the order in which they were made
        self.factors: dict[str, UserFactors] = {}  # by user
        self.factor_policy: list[str] = []  # one of `RequiredOf`; none for "nobody"
        self.resets: OrderedDict[str, PendingReset] = OrderedDict()  # by user, oldest first
        # Derived from here on.
        self.user_ids: Pages[str] = Pages()  # in the order in which they came; none is dropped
        self.users_by_login: dict[str, str] = {}
        # Of each group that has some, in the order of `statuses`.
        self.members: dict[str, dict[str, None]] = {}
        # By deputy: whom they may book for; no empty inner dicts.
        self.represents: dict[str, dict[str, None]] = {}
        # By colleague: who wants to hear of their bookings; the same.
        self.followers: dict[str, dict[str, None]] = {}
        self.administrators: dict[str, None] = {}  # ids
        self.without_role = ""  # while a command of a token without `has_role` is applied: its user
        # When accounts were erased, and guests last forgotten, ascending: disks must forget them, too.
        self.erased_at_ms: list[int] = []
        self.sessions_by_user: dict[str, list[str]] = {}  # oldest first
        self.session_ends = ExpiryQueue(self.sessions)
        self.calendars_by_hash: dict[bytes, CalendarFeed] = {}
        self.resets_by_hash: dict[bytes, PendingReset] = {}
        self.tokens_by_hash: dict[bytes, AccessToken] = {}
        self.tokens_by_user: dict[str, dict[str, None]] = {}  # no empty inner dicts
        self.token_ends = ExpiryQueue(self.tokens)
        # Erased, and still have bookings or are named as a deputy; by the order of the erasures.
        self.erasing: dict[str, None] = {}

    def put_user(self, user: User) -> None:
        """Add a user, or replace the record under the same id and login."""
        before = self.users.get(user.id)
        if before is None:
            self.user_ids.append(user.id)
        else:
            for view in self._views.all():
                view.users_before.setdefault(user.id, before)
            if before.login_key != user.login_key:
                del self.users_by_login[before.login_key]
        self.users[user.id] = user
        if user.login_key:
            self.users_by_login[user.login_key] = user.id
        else:
            insort(self.erased_at_ms, user.created_at_ms)
        if user.role == "admin":
            self.administrators[user.id] = None
        else:
            self.administrators.pop(user.id, None)

    def note_forgotten_guests(self, at_ms: int) -> None:
        """Guests were forgotten. That happens once a day, so the last time stands for those before."""
        for before in self.guests_forgotten:
            self.erased_at_ms.remove(before)
        self.guests_forgotten = [at_ms]
        insort(self.erased_at_ms, at_ms)

    def put_group(self, group: Group) -> None:
        """Add a group, or replace the record under the same id."""
        self._changes.note(SPACES)  # they show whom their zones are for
        self.groups[group.id] = group

    def drop_group(self, group_id: str) -> None:
        """Forget a group. The caller has taken everybody out of it."""
        self._changes.note(SPACES)
        del self.groups[group_id]

    def put_account_status(self, account_status: AccountStatus) -> None:
        """Set what is special about a user."""
        self._meter.charge(ACCOUNT_STATUS_WORK + len(account_status.groups))
        self.drop_account_status(account_status.user_id)  # so that the order is that of the changes
        self.statuses[account_status.user_id] = account_status
        for group_id in account_status.groups:
            self.members.setdefault(group_id, {})[account_status.user_id] = None

    def drop_account_status(self, user_id: str) -> None:
        """Remove a user's account status."""
        before = self.statuses.pop(user_id, None)
        for group_id in () if before is None else before.groups:
            del self.members[group_id][user_id]
            if not self.members[group_id]:
                del self.members[group_id]

    def put_own_limits(self, limits: OwnLimits) -> None:
        """Set the limits that a user has of their own; they are forgotten when there are none."""
        self.own_limits.pop(limits.user_id, None)
        if limits != OwnLimits(limits.user_id):
            self.own_limits[limits.user_id] = limits

    def put_choices(self, choices: OwnChoices) -> None:
        """Set what a user has chosen for themselves; it is forgotten when that is nothing."""
        user_id = choices.user_id
        before = self.choices.pop(user_id, None) or OwnChoices(user_id)
        for others, named in ((self.represents, before.deputies), (self.followers, before.colleagues)):
            for other_id in named:
                del others[other_id][user_id]
                if not others[other_id]:
                    del others[other_id]
        if choices != OwnChoices(user_id):
            self.choices[user_id] = choices
        for others, named in ((self.represents, choices.deputies), (self.followers, choices.colleagues)):
            for other_id in named:
                others.setdefault(other_id, {})[user_id] = None

    def drop_choices(self, user_id: str, most: int | None = None) -> None:
        """Forget what a user has chosen, who wants to hear of them, and that they may book for others, of whom `most` at a time."""
        self.put_choices(OwnChoices(user_id))
        for other_id in (*islice(self.represents.get(user_id, ()), most), *self.followers.get(user_id, ())):
            self._meter.charge(CHOICES_WORK)
            choices = self.choices.get(other_id)
            if choices is not None:
                deputies = tuple(each for each in choices.deputies if each != user_id)
                colleagues = tuple(each for each in choices.colleagues if each != user_id)
                self.put_choices(replace(choices, deputies=deputies, colleagues=colleagues))

    def put_factors(self, own: UserFactors) -> None:
        """Set the second factors of a user; the record is forgotten when there are none."""
        if own.factors:
            self.factors[own.user_id] = own
        else:
            self.factors.pop(own.user_id, None)

    def groups_of(self, user_id: str) -> tuple[str, ...]:
        """The groups that a user is in. Anybody, "", is in none."""
        account_status = self.statuses.get(user_id)
        return () if account_status is None else account_status.groups

    def put_login_failures(self, failures: LoginFailures) -> None:
        """Set the failed log-ins under a throttle key: the last ones so far."""
        self._meter.charge(FAILURES_WORK)
        self.login_failures[failures.key] = failures
        self.login_failures.move_to_end(failures.key)

    def drop_login_failures(self, key: str) -> None:
        """Forget the failed log-ins under a throttle key."""
        self.login_failures.pop(key, None)

    def drop_oldest_login_failures(self) -> None:
        """Forget the throttle key that has been quiet for longest."""
        self.login_failures.popitem(last=False)

    def add_session(self, session: Session) -> None:
        """Add a session."""
        self._keep_sessions(session.user_id)
        self.sessions[session.id] = session
        self.sessions_by_user.setdefault(session.user_id, []).append(session.id)
        self.session_ends.note(session.id, session)

    def replace_session(self, session: Session) -> None:
        """Replace a session's record."""
        self._keep_sessions(session.user_id)
        before = self.sessions[session.id]
        self.sessions[session.id] = session
        self.session_ends.note(session.id, session, before)

    def drop_session(self, session: Session) -> None:
        """Delete a session. Its heap entry is removed lazily: skipped when popped, or in a bulk sweep."""
        self._keep_sessions(session.user_id)
        del self.sessions[session.id]
        self._sso.drop_session(session.id)
        self.session_ends.compact()
        of_user = self.sessions_by_user[session.user_id]
        of_user.remove(session.id)
        if not of_user:
            del self.sessions_by_user[session.user_id]

    def drop_sessions_except(self, session_id: str) -> None:
        """Delete every other session."""
        if self._views.all():
            for user_id in self.sessions_by_user:
                self._keep_sessions(user_id)
        kept, origin = self.sessions.get(session_id), self._sso.sessions.get(session_id)
        sso = self._sso
        self._discarded.add(
            self.sessions, self.sessions_by_user, sso.sessions, sso.by_sid, *self.session_ends.heaps()
        )
        self.sessions, self.sessions_by_user, sso.sessions, sso.by_sid = Sessions(self.tokens), {}, {}, {}
        self.session_ends = ExpiryQueue(self.sessions)
        if kept is not None:
            self.add_session(kept)
        if origin is not None:
            self._sso.add_session(origin)

    def _keep_sessions(self, user_id: str) -> None:
        for view in self._views.all():
            if user_id not in view.sessions_before:
                open_ids = self.sessions_by_user.get(user_id, ())
                view.sessions_before[user_id] = [self.sessions[session_id] for session_id in open_ids]

    def session(self, session_id: str) -> Session | None:
        """A log-in or a token, as rules see it."""
        token = self.tokens.get(session_id)
        if token is not None:
            return token.session
        return self.login(session_id) if session_id in self._sso.sessions else self.sessions.get(session_id)

    def login(self, session_id: str) -> Session | None:
        """A log-in, unless it came by an identity provider that has been removed and only waits to be deleted."""
        origin = self._sso.sessions.get(session_id)
        if origin is not None and self._sso.is_removed(origin.provider_id):
            return None
        return self.sessions.get(session_id)

    def put_token(self, token: AccessToken) -> None:
        """Add an access token, or replace the record under the same id."""
        self.token_ends.note(token.id, token, self.tokens.get(token.id))
        self.tokens[token.id] = self.tokens_by_hash[token.secret_hash] = token
        self.tokens_by_user.setdefault(token.user_id, {})[token.id] = None

    def drop_token(self, token_id: str) -> None:
        """Forget an access token."""
        token = self.tokens.pop(token_id)
        del self.tokens_by_hash[token.secret_hash]
        del self.tokens_by_user[token.user_id][token_id]
        if not self.tokens_by_user[token.user_id]:
            del self.tokens_by_user[token.user_id]
        self.token_ends.compact()

    def drop_all_tokens(self) -> None:
        """Forget every access token and every password reset link."""
        self._discarded.add(self.tokens, self.tokens_by_hash, self.tokens_by_user, *self.token_ends.heaps())
        self._discarded.add(self.resets, self.resets_by_hash)
        self.tokens, self.tokens_by_hash, self.tokens_by_user = {}, {}, {}
        self.resets, self.resets_by_hash = OrderedDict(), {}
        self.sessions.tokens, self.token_ends = self.tokens, ExpiryQueue(self.tokens)

    def put_reset(self, pending: PendingReset) -> None:
        """A link for a forgotten password was mailed; the one before is good no longer."""
        self.drop_reset(pending.user_id)
        self.resets[pending.user_id] = self.resets_by_hash[pending.secret_hash] = pending

    def drop_reset(self, user_id: str) -> None:
        """Invalidate a user's password reset link."""
        pending = self.resets.pop(user_id, None)
        if pending is not None:
            del self.resets_by_hash[pending.secret_hash]

    def expired_resets(self, now_ms: int, most: int) -> list[str]:
        """The users of up to `most` expired password reset links."""
        return expired_keys(self.resets, lambda link: link.asked_at_ms + RESET_MS, now_ms, most)

    def add_calendar(self, feed: CalendarFeed) -> None:
        """Give a user another calendar feed."""
        self.calendars.setdefault(feed.user_id, {})[feed.id] = feed
        self.calendars_by_hash[feed.secret_hash] = feed

    def drop_calendar(self, user_id: str, feed_id: str) -> bool:
        """Remove a user's calendar feed; False if there is none."""
        mine = self.calendars.get(user_id, {})
        feed = mine.pop(feed_id, None)
        if feed is None:
            return False
        del self.calendars_by_hash[feed.secret_hash]
        if not mine:
            del self.calendars[user_id]
        return True

    def drop_calendars(self, user_id: str) -> None:
        """Take all calendar feeds of a user away."""
        for feed in self.calendars.pop(user_id, {}).values():
            del self.calendars_by_hash[feed.secret_hash]

    def expire_access(self, now_ms: int, most: int) -> None:
        """Forget up to `most` of the sessions and access tokens whose time is over by log time."""
        for _ in range(most):
            if (session := self.session_ends.first_expired(now_ms)) is not None:
                self.drop_session(session)
            elif (token := self.token_ends.first_expired(now_ms)) is not None:
                self.drop_token(token.id)
            else:
                return

    def expire_access_of(self, user_id: str, now_ms: int) -> None:
        """Delete one user's expired sessions and access tokens."""
        sessions = [self.sessions[session_id] for session_id in self.sessions_by_user.get(user_id, ())]
        tokens = [self.tokens[token_id] for token_id in self.tokens_by_user.get(user_id, ())]
        self._meter.walk(len(sessions) + len(tokens))
        for session in sessions:
            if session.expires_at_ms <= now_ms:
                self.drop_session(session)
        for token in tokens:
            if token.expires_at_ms <= now_ms:
                self.drop_token(token.id)

    def has_expired_access(self, now_ms: int) -> bool:
        """Whether `expire_access` has something to forget."""
        return (
            self.session_ends.first_expired(now_ms) is not None
            or self.token_ends.first_expired(now_ms) is not None
        )
