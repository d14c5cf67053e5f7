from __future__ import annotations

from collections import OrderedDict
from heapq import heapify, heappop, heappush

from deskraft.migration.rules0.feeds import CalendarFeed
from deskraft.migration.rules0.pages import Pages
from deskraft.migration.rules0.records import Failures, Session, Standing, User
from deskraft.migration.rules0.table_base import TableBase

STALE_ENDS_KEPT = 1000


class PeopleTables(TableBase):
    def __init__(self) -> None:
        super().__init__()
        self.users: dict[str, User] = {}
        self.sessions: dict[str, Session] = {}
        self.standings: dict[str, Standing] = {}
        self.failures: OrderedDict[str, Failures] = OrderedDict()
        self.calendars: dict[str, CalendarFeed] = {}
        self.user_ids: Pages[str] = Pages()
        self.users_by_login: dict[str, str] = {}
        self.administrators: dict[str, None] = {}
        self.sessions_by_user: dict[str, list[str]] = {}
        self.session_ends: list[tuple[int, str]] = []
        self.calendars_by_hash: dict[bytes, CalendarFeed] = {}

    def put_user(self, user: User) -> None:
        before = self.users.get(user.id)
        if before is None:
            self.user_ids.append(user.id)
        else:
            for view in self._living_views():
                view.users_before.setdefault(user.id, before)
            if before.login_key != user.login_key:
                del self.users_by_login[before.login_key]
        self.users[user.id] = user
        if user.login_key:
            self.users_by_login[user.login_key] = user.id
        if user.role == "admin":
            self.administrators[user.id] = None
        else:
            self.administrators.pop(user.id, None)

    def put_standing(self, standing: Standing) -> None:
        self.drop_standing(standing.user_id)
        self.standings[standing.user_id] = standing

    def drop_standing(self, user_id: str) -> None:
        self.standings.pop(user_id, None)

    def put_failures(self, failures: Failures) -> None:
        self.failures[failures.key] = failures
        self.failures.move_to_end(failures.key)

    def drop_failures(self, key: str) -> None:
        self.failures.pop(key, None)

    def drop_oldest_failures(self) -> None:
        self.failures.popitem(last=False)

    def add_session(self, session: Session) -> None:
        if self._views:
            self._keep_sessions(session.user_id)
        self.sessions[session.id] = session
        self.sessions_by_user.setdefault(session.user_id, []).append(session.id)
        heappush(self.session_ends, (session.expires_at_ms, session.id))

    def replace_session(self, session: Session) -> None:
        if self._views:
            self._keep_sessions(session.user_id)
        before = self.sessions[session.id]
        self.sessions[session.id] = session
        if session.expires_at_ms < before.expires_at_ms:
            heappush(self.session_ends, (session.expires_at_ms, session.id))

    def drop_session(self, session: Session) -> None:
        if self._views:
            self._keep_sessions(session.user_id)
        del self.sessions[session.id]
        if len(self.session_ends) > 2 * len(self.sessions) + STALE_ENDS_KEPT:
            self.session_ends = [(live.expires_at_ms, live.id) for live in self.sessions.values()]
            heapify(self.session_ends)
        of_user = self.sessions_by_user[session.user_id]
        of_user.remove(session.id)
        if not of_user:
            del self.sessions_by_user[session.user_id]

    def _keep_sessions(self, user_id: str) -> None:
        for view in self._living_views():
            if user_id not in view.sessions_before:
                open_ids = self.sessions_by_user.get(user_id, ())
                view.sessions_before[user_id] = [self.sessions[session_id] for session_id in open_ids]

    def add_calendar(self, feed: CalendarFeed) -> None:
        self.calendars[feed.user_id] = feed
        self.calendars_by_hash[feed.secret_hash] = feed

    def drop_calendar(self, user_id: str) -> bool:
        feed = self.calendars.pop(user_id, None)
        if feed is None:
            return False
        del self.calendars_by_hash[feed.secret_hash]
        return True

    def expire_sessions(self) -> None:
        now_ms = self.now_ms
        while self.session_ends and self.session_ends[0][0] <= now_ms:
            _, session_id = heappop(self.session_ends)
            session = self.sessions.get(session_id)
            if session is None:
                continue
            if session.expires_at_ms <= now_ms:
                self.drop_session(session)
            else:
                heappush(self.session_ends, (session.expires_at_ms, session_id))
