"""The log-ins with which the demo's commands act. Passwords and sessions stay in memory."""

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import override

from deskraft import AsyncClient
from deskraft.api.sample_texts import SAMPLE_LOGIN
from deskraft.client.cli.credentials import Logins, LoginsError, default_path
from deskraft.client.errors import Refused, Unauthenticated
from deskraft.client.models import Session
from deskraft.demo.nodes import server_urls
from deskraft.demo.processes import LaunchError, command
from deskraft.demo.record import SAMPLE_PASSWORD_FILE, stored_password
from deskraft.node.config.cluster_file import Config

# An access token lasts 15 minutes. It is renewed early, so that it outlasts the loss of the majority.
RENEW_BEFORE_SECONDS = 10 * 60
DEADLINE_SECONDS = 5.0


class MajorityClient(AsyncClient):
    """A client that keeps to the given nodes, because a discovered node may be hung or cut off."""

    @override
    def _learn_soon(self, server: str) -> None:
        pass


class Account:
    """A user's session, and the password if the demo has it. `store` saves a changed session."""

    def __init__(
        self,
        login: str = "",
        password: str | None = None,
        session: Session | None = None,
        store: Callable[[Session | None], None] | None = None,
    ) -> None:
        self._login = login
        self._password = password
        self._session = session
        self._store = store

    @property
    def is_usable(self) -> bool:
        """Whether there is a session, or a password that the cluster has not refused."""
        return bool(self._session or self._password)

    @property
    def seconds_left(self) -> float:
        """How long the access token remains valid."""
        return self._session.expires_at - time.time() if self._session else 0.0

    @property
    def token(self) -> str:
        """The access token, or "" if there is no valid one."""
        return self._session.access_token if self._session and self.seconds_left > 0 else ""

    async def renew(self, urls: Sequence[str]) -> str:
        """Renew the session or log in, and return the user's role, or "" if the cluster refuses both."""
        async with MajorityClient(
            urls, session=self._session, on_session=self._keep, deadline_seconds=DEADLINE_SECONDS
        ) as client:
            with suppress(Unauthenticated):
                if self.seconds_left < RENEW_BEFORE_SECONDS:
                    await client.refresh()
                return (await client.me()).role
            if self._password is None:
                return ""
            try:
                await client.login(self._login, self._password)
            except Refused as refusal:
                if refusal.retry_after_seconds is not None:
                    raise
                self._password = None  # Repeated attempts would delay the user's own log-in.
                return ""
            return (await client.me()).role

    def _keep(self, session: Session | None) -> None:
        self._session = session
        if self._store is not None:
            self._store(session)


class Accounts:
    """The administrator and, in the sample office, the sample member. Every log-in needs a majority."""

    def __init__(self, config: Config, admin_password: str | None = None) -> None:
        assert config.bootstrap is not None
        sample_file = config.data_dir / SAMPLE_PASSWORD_FILE
        self._member = Account(SAMPLE_LOGIN, stored_password(sample_file) if sample_file.exists() else None)
        self._admin_login = config.bootstrap.admin_login
        self._admin = Account(self._admin_login, admin_password)
        self._servers = list(server_urls(config).values())

    @property
    def own_booker(self) -> Account:
        """The account of `book` for which the demo may have a password."""
        return self._member if self._member.is_usable else self._admin

    async def booker_token(self, majority: Sequence[str]) -> str:
        """Return the access token for `book`. `majority` has the URLs of the majority, if there is one."""
        if majority:
            has_member = self._member.is_usable and await self._member.renew(majority)
            return self._member.token if has_member else await self.admin_token(majority)
        account = self.own_booker if self.own_booker.is_usable else self._stored()
        if not account.token:
            raise LaunchError("the demo is not logged in, and a log-in needs a majority; first: heal")
        return account.token

    async def admin_token(self, majority: Sequence[str]) -> str:
        """Return an administrator's access token, from this start's password or from `deskraft login`."""
        if self._admin.is_usable and await self._admin.renew(majority) == "admin":
            return self._admin.token
        stored = self._stored()
        if stored.is_usable and await stored.renew(majority) == "admin":
            return stored.token
        login = f"{command()} login {self._admin_login} --server {','.join(self._servers)}"
        raise LaunchError(f"this needs an administrator; first, in another terminal: {login}")

    def _stored(self) -> Account:
        logins = Logins(default_path())
        try:
            entry = logins.entry(self._servers)
        except LoginsError as error:
            raise LaunchError(str(error)) from None
        if entry is None:
            return Account()
        return Account(session=entry.session, store=partial(logins.keep, entry.servers))
