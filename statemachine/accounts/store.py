"""Storage for users, account statuses, sessions and calendar feeds. Contains no business rules."""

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
from deskraft.statemachine.booking.past.store import Replaced
from deskraft.statemachine.delivery.calendars.model import CalendarFeed
from deskraft.statemachine.limits import RESET_MS
from deskraft.statemachine.store.discarded import Discarded
from deskraft.statemachine.store.expiry_queue import ExpiryQueue, expired_keys
from deskraft.statemachine.store.last_changes import SPACES, LastChanges
from deskraft.statemachine.store.paged_list import Pages
from deskraft.statemachine.store.pre_images import LivingViews
from deskraft.statemachine.store.scan_meter import ScanMeter

# Work units for rewriting one row. Rules rewrite these rows in loops, without emitting an event for each row.
CHOICES_WORK = 6
ACCOUNT_STATUS_WORK = 5
FAILURES_WORK = 4


class Sessions(dict[str, Session]):
    """Log-in sessions by id.

    `sessions[…]` also resolves the id of an access token, so that a rule can find its user in either case. All other operations
    (`get`, `in`, iteration, `len`) cover log-in sessions only.
    """

    def __init__(self, tokens: dict[str, AccessToken]) -> None:
        super().__init__()
        self.tokens = tokens

    def __missing__(self, session_id: str) -> Session:
        return self.tokens[session_id].session


def name_key(name: str) -> str:
    """Return the form in which full names are compared. It ignores case, commas, word order and the dots of "ё"."""
    return " ".join(sorted(name.casefold().replace("ё", "е").replace(",", " ").split()))


class AccountStore:
    """Users, groups, account statuses, sessions, failed log-ins and calendar feeds."""

    def __init__(
        self,
        views: LivingViews,
        changes: LastChanges,
        sso: SsoStore,
        discarded: Discarded,
        meter: ScanMeter,
        replaced: Replaced,
    ) -> None:
        self._replaced = replaced
        self._meter = meter
        self._discarded = discarded
        self._sso = sso
        self._views = views
        self._changes = changes
        self.users: dict[str, User] = {}
        self.groups: dict[str, Group] = {}  # Keyed by id, in creation order.
        self.tokens: dict[str, AccessToken] = {}  # Keyed by id, in creation order.
        self.sessions = Sessions(self.tokens)
        self.services: dict[str, ServiceAccount] = {}  # Keyed by user id, oldest first.
        self.statuses: dict[str, AccountStatus] = {}  # Keyed by user id, in revision order.
        # Keyed by throttle key, ordered by the time of the last failure, oldest first.
        self.login_failures: OrderedDict[str, LoginFailures] = OrderedDict()
        # Keyed by user id, then feed id. Empty inner dicts are removed.
        self.calendars: dict[str, dict[str, CalendarFeed]] = {}
        # At most one item: the time at which guest names were last erased.
        self.guests_forgotten: list[int] = []
        self.own_limits: dict[str, OwnLimits] = {}  # Keyed by user id, least recently set first.
        self.choices: dict[str, OwnChoices] = {}  # Keyed by user id, least recently set first.
        self.factors: dict[str, UserFactors] = {}  # Keyed by user id.
        self.factor_policy: list[str] = []  # Holds one `RequiredOf` value; empty for "nobody".
        self.resets: OrderedDict[str, PendingReset] = OrderedDict()  # Keyed by user id, oldest first.
        # The remaining attributes are derived.
        self.user_ids: Pages[str] = Pages()  # All user ids in creation order; ids are never removed.
        self.users_by_login: dict[str, str] = {}
        self.users_by_name: dict[str, set[str]] = {}  # User ids by `name_key`. Only the API reads this index.
        # Maps each non-empty group to its members' ids, in the order of `statuses`.
        self.members: dict[str, dict[str, None]] = {}
        # The sorted ids of the users to whom a staff list gives an address, by lower-case address.
        self.by_listed_address: dict[str, tuple[str, ...]] = {}
        # Maps a deputy to the users that the deputy may book for. Empty inner dicts are removed.
        self.represents: dict[str, dict[str, None]] = {}
        # Maps a user to the users who follow that user's bookings. Empty inner dicts are removed.
        self.followers: dict[str, dict[str, None]] = {}
        # The users who show where they sit, by their `shown_to`. Only the API reads this index.
        self.shown_to: dict[str, set[str]] = {"groups": set(), "everybody": set()}
        self.administrators: dict[str, None] = {}  # The user ids of all administrators, as an ordered set.
        # The sender's user id while a command from a token without `has_role` is applied; otherwise empty.
        self.without_role = ""
        # Sorted times of all account erasures and of the last guest erasure. Nodes use them to purge erased data from disk.
        self.erased_at_ms: list[int] = []
        self.sessions_by_user: dict[str, list[str]] = {}  # Each user's session ids, oldest first.
        self.session_ends = ExpiryQueue(self.sessions)
        self.calendars_by_hash: dict[bytes, CalendarFeed] = {}
        self.resets_by_hash: dict[bytes, PendingReset] = {}
        self.tokens_by_hash: dict[bytes, AccessToken] = {}
        # Each user's token ids. Empty inner dicts are removed.
        self.tokens_by_user: dict[str, dict[str, None]] = {}
        # The ids of the service accounts' tokens that each user made. Empty sets are removed.
        self.secrets_by_maker: dict[str, set[str]] = {}
        self.token_ends = ExpiryQueue(self.tokens)
        # Erased users who still have bookings or are still listed as a deputy or attendee, in erasure order.
        self.erasing: dict[str, None] = {}

    def put_user(self, user: User) -> None:
        """Add a user, or replace the record under the same id and login."""
        before = self.users.get(user.id)
        if before is None:
            self.user_ids.append(user.id)
        else:
            if self._replaced.is_open:
                self._replaced.users.setdefault(user.id, before)
            if before.role != user.role:
                self._changes.note(user.id)  # An administrator's bookings show no cancellation deadline.
            for view in self._views.all():
                view.users_before.setdefault(user.id, before)
            if before.login_key != user.login_key:
                del self.users_by_login[before.login_key]
            if old_name := name_key(before.display_name):
                self.users_by_name[old_name].remove(user.id)
                if not self.users_by_name[old_name]:
                    del self.users_by_name[old_name]
        self.users[user.id] = user
        if user.display_name and (name := name_key(user.display_name)):
            self.users_by_name.setdefault(name, set()).add(user.id)
        if user.login_key:
            self.users_by_login[user.login_key] = user.id
        else:
            insort(self.erased_at_ms, user.created_at_ms)
        if user.role == "admin":
            self.administrators[user.id] = None
        else:
            self.administrators.pop(user.id, None)

    def note_forgotten_guests(self, at_ms: int) -> None:
        """Record when guest names were erased. This happens at most once a day, so only the latest time is kept."""
        for before in self.guests_forgotten:
            self.erased_at_ms.remove(before)
        self.guests_forgotten = [at_ms]
        insort(self.erased_at_ms, at_ms)

    def put_group(self, group: Group) -> None:
        """Add a group, or replace the record under the same id."""
        self._changes.note(SPACES)  # Responses about spaces include the group names of their zones.
        self.groups[group.id] = group

    def drop_group(self, group_id: str) -> None:
        """Delete a group. The caller must have removed all its members."""
        self._changes.note(SPACES)
        del self.groups[group_id]

    def put_account_status(self, account_status: AccountStatus) -> None:
        """Store a user's account status and update the indexes of group members and listed addresses."""
        self._meter.charge(ACCOUNT_STATUS_WORK + len(account_status.groups))
        # Delete first, so that the dict stays in order of last change.
        self.drop_account_status(account_status.user_id)
        self.statuses[account_status.user_id] = account_status
        for group_id in account_status.groups:
            self.members.setdefault(group_id, {})[account_status.user_id] = None
        if address := self.address_in_list(account_status.user_id):
            user_ids = (*self.by_listed_address.get(address, ()), account_status.user_id)
            self.by_listed_address[address] = tuple(sorted(user_ids))

    def address_in_list(self, user_id: str) -> str:
        """Return the lower-case address that the last staff list gave the user, or ""."""
        status = self.statuses.get(user_id)
        return status.listing.address.lower() if status and status.listing else ""

    def drop_account_status(self, user_id: str) -> None:
        """Remove a user's account status."""
        self._changes.note(user_id)  # Groups and staff rights decide the deadlines that bookings show.
        if address := self.address_in_list(user_id):
            listed_ids = self.by_listed_address.pop(address)
            if other_ids := tuple(other_id for other_id in listed_ids if other_id != user_id):
                self.by_listed_address[address] = other_ids
        before = self.statuses.pop(user_id, None)
        if self._replaced.is_open:
            self._replaced.statuses.setdefault(user_id, before)
        for group_id in () if before is None else before.groups:
            del self.members[group_id][user_id]
            if not self.members[group_id]:
                del self.members[group_id]

    def put_own_limits(self, limits: OwnLimits) -> None:
        """Store a user's personal booking limits, or delete the record if the limits are empty."""
        self._changes.note(limits.user_id)  # Bookings show the deadline of a personal policy.
        before = self.own_limits.pop(limits.user_id, None)
        if self._replaced.is_open:
            self._replaced.limits.setdefault(limits.user_id, before)
        if limits != OwnLimits(limits.user_id):
            self.own_limits[limits.user_id] = limits

    def put_choices(self, choices: OwnChoices) -> None:
        """Store a user's preferences, or delete the record if they are all defaults."""
        user_id = choices.user_id
        before = self.choices.pop(user_id, None) or OwnChoices(user_id)
        for reverse_index, listed_ids in (
            (self.represents, before.deputies),
            (self.followers, before.colleagues),
        ):
            for other_id in listed_ids:
                del reverse_index[other_id][user_id]
                if not reverse_index[other_id]:
                    del reverse_index[other_id]
        if choices != OwnChoices(user_id):
            self.choices[user_id] = choices
        if before.shown_to:
            self.shown_to[before.shown_to].remove(user_id)
        if choices.shown_to:
            self.shown_to[choices.shown_to].add(user_id)
        for reverse_index, listed_ids in (
            (self.represents, choices.deputies),
            (self.followers, choices.colleagues),
        ):
            for other_id in listed_ids:
                reverse_index.setdefault(other_id, {})[user_id] = None

    def drop_choices(self, user_id: str, most: int | None = None) -> None:
        """Delete a user's preferences, and remove the user from other users' lists of followed colleagues and deputies.

        One call updates at most `most` lists of deputies; None means all.
        """
        self.put_choices(OwnChoices(user_id))
        for other_id in (*islice(self.represents.get(user_id, ()), most), *self.followers.get(user_id, ())):
            self._meter.charge(CHOICES_WORK)
            choices = self.choices.get(other_id)
            if choices is not None:
                deputies = tuple(deputy_id for deputy_id in choices.deputies if deputy_id != user_id)
                colleagues = tuple(
                    colleague_id for colleague_id in choices.colleagues if colleague_id != user_id
                )
                self.put_choices(replace(choices, deputies=deputies, colleagues=colleagues))

    def put_factors(self, own: UserFactors) -> None:
        """Store a user's second factors, or delete the record if there are none."""
        if own.factors:
            self.factors[own.user_id] = own
        else:
            self.factors.pop(own.user_id, None)

    def acts_as_deputy(self, user_id: str) -> bool:
        """Return whether the user is a service account whose staff role gives only a deputy's rights."""
        service = self.services.get(user_id)
        return service is not None and service.as_deputy

    def front_desks_of(self, user_id: str) -> tuple[str, ...]:
        """Return the ids of the spaces where the user has staff's rights and exemptions."""
        status = self.statuses.get(user_id)
        if status is None or not status.staff_of or self.acts_as_deputy(user_id):
            return ()
        return status.staff_of

    def deputy_spaces_of(self, user_id: str) -> tuple[str, ...]:
        """Return the ids of the spaces where the user is every member's deputy."""
        status = self.statuses.get(user_id)
        return status.staff_of if status is not None and self.acts_as_deputy(user_id) else ()

    def groups_of(self, user_id: str) -> tuple[str, ...]:
        """Return the ids of the user's groups. The empty user id, which stands for any user, has no groups."""
        account_status = self.statuses.get(user_id)
        return () if account_status is None else account_status.groups

    def put_login_failures(self, failures: LoginFailures) -> None:
        """Store the failed log-ins of a throttle key, and mark the key as most recently used."""
        self._meter.charge(FAILURES_WORK)
        self.login_failures[failures.key] = failures
        self.login_failures.move_to_end(failures.key)

    def drop_login_failures(self, key: str) -> None:
        """Delete the failure count of a throttle key."""
        self.login_failures.pop(key, None)

    def drop_oldest_login_failures(self) -> None:
        """Evict the throttle key whose last failure is the oldest."""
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
        user_session_ids = self.sessions_by_user[session.user_id]
        user_session_ids.remove(session.id)
        if not user_session_ids:
            del self.sessions_by_user[session.user_id]

    def drop_sessions_except(self, session_id: str) -> None:
        """Delete all sessions except `session_id`."""
        if self._views.all():
            for user_id in self.sessions_by_user:
                self._keep_sessions(user_id)
        spared_session, origin = self.sessions.get(session_id), self._sso.sessions.get(session_id)
        sso = self._sso
        self._discarded.add(
            self.sessions, self.sessions_by_user, sso.sessions, sso.by_sid, *self.session_ends.heaps()
        )
        self.sessions, self.sessions_by_user, sso.sessions, sso.by_sid = Sessions(self.tokens), {}, {}, {}
        self.session_ends = ExpiryQueue(self.sessions)
        if spared_session is not None:
            self.add_session(spared_session)
        if origin is not None:
            self._sso.add_session(origin)

    def _keep_sessions(self, user_id: str) -> None:
        for view in self._views.all():
            if user_id not in view.sessions_before:
                open_ids = self.sessions_by_user.get(user_id, ())
                view.sessions_before[user_id] = [self.sessions[session_id] for session_id in open_ids]

    def session(self, session_id: str) -> Session | None:
        """Return the log-in session with this id, or the access token with this id as a `Session`, or None."""
        token = self.tokens.get(session_id)
        if token is not None:
            return token.session
        return self.login(session_id) if session_id in self._sso.sessions else self.sessions.get(session_id)

    def login(self, session_id: str) -> Session | None:
        """Return the log-in session with this id. Return None if it is unknown, or was opened through a removed identity provider."""
        origin = self._sso.sessions.get(session_id)
        if origin is not None and self._sso.is_removed(origin.provider_id):
            return None
        return self.sessions.get(session_id)

    def put_token(self, token: AccessToken) -> None:
        """Add an access token, or replace the record under the same id."""
        before = self.tokens.get(token.id)
        self.token_ends.note(token.id, token, before)
        if before is not None:
            self._forget_maker(before)
        if token.by_user_id:
            self.secrets_by_maker.setdefault(token.by_user_id, set()).add(token.id)
        self.tokens[token.id] = self.tokens_by_hash[token.secret_hash] = token
        self.tokens_by_user.setdefault(token.user_id, {})[token.id] = None

    def drop_token(self, token_id: str) -> None:
        """Delete an access token."""
        token = self.tokens.pop(token_id)
        del self.tokens_by_hash[token.secret_hash]
        del self.tokens_by_user[token.user_id][token_id]
        if not self.tokens_by_user[token.user_id]:
            del self.tokens_by_user[token.user_id]
        self._forget_maker(token)
        self.token_ends.compact()

    def _forget_maker(self, token: AccessToken) -> None:
        if token.by_user_id:
            self.secrets_by_maker[token.by_user_id].remove(token.id)
            if not self.secrets_by_maker[token.by_user_id]:
                del self.secrets_by_maker[token.by_user_id]

    def drop_all_tokens(self) -> None:
        """Delete all access tokens and all password reset links."""
        self._discarded.add(self.tokens, self.tokens_by_hash, self.tokens_by_user, *self.token_ends.heaps())
        self._discarded.add(self.resets, self.resets_by_hash, self.secrets_by_maker)
        self.secrets_by_maker = {}
        self.tokens, self.tokens_by_hash, self.tokens_by_user = {}, {}, {}
        self.resets, self.resets_by_hash = OrderedDict(), {}
        self.sessions.tokens, self.token_ends = self.tokens, ExpiryQueue(self.tokens)

    def put_reset(self, pending: PendingReset) -> None:
        """Store a password reset link, replacing the user's previous link."""
        self.drop_reset(pending.user_id)
        self.resets[pending.user_id] = self.resets_by_hash[pending.secret_hash] = pending

    def drop_reset(self, user_id: str) -> None:
        """Invalidate a user's password reset link."""
        pending = self.resets.pop(user_id, None)
        if pending is not None:
            del self.resets_by_hash[pending.secret_hash]

    def expired_resets(self, now_ms: int, most: int) -> list[str]:
        """Return the user ids of up to `most` expired password reset links."""
        return expired_keys(self.resets, lambda link: link.asked_at_ms + RESET_MS, now_ms, most)

    def add_calendar(self, feed: CalendarFeed) -> None:
        """Add a calendar feed for a user."""
        self.calendars.setdefault(feed.user_id, {})[feed.id] = feed
        self.calendars_by_hash[feed.secret_hash] = feed

    def drop_calendar(self, user_id: str, feed_id: str) -> bool:
        """Delete one of a user's calendar feeds. Return False if the feed does not exist."""
        user_feeds = self.calendars.get(user_id, {})
        feed = user_feeds.pop(feed_id, None)
        if feed is None:
            return False
        del self.calendars_by_hash[feed.secret_hash]
        if not user_feeds:
            del self.calendars[user_id]
        return True

    def drop_calendars(self, user_id: str) -> None:
        """Delete all calendar feeds of a user."""
        for feed in self.calendars.pop(user_id, {}).values():
            del self.calendars_by_hash[feed.secret_hash]

    def expire_access(self, now_ms: int, most: int) -> None:
        """Delete up to `most` sessions and access tokens that have expired by log time."""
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
        """Return whether any session or access token has expired and awaits deletion by `expire_access`."""
        return (
            self.session_ends.first_expired(now_ms) is not None
            or self.token_ends.first_expired(now_ms) is not None
        )
