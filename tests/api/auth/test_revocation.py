"""Tests for every cell of the revocation table: a user holds every kind of access, an event occurs, and each is tried."""

from collections.abc import AsyncIterator
from dataclasses import replace
from typing import Any, get_args
from unittest.mock import Mock

import pytest
from yarl import URL

from deskraft.api.app import SERVICES
from deskraft.api.delivery.events import hub
from deskraft.statemachine.accounts.revocation import rules as revocation
from deskraft.statemachine.accounts.revocation.model import TABLE, Access, Cause, Effect, ended_by
from deskraft.statemachine.booking.rooms.model import AttendeeReminded
from deskraft.statemachine.delivery.notifications.rules import devices_to_notify
from deskraft.statemachine.protocol import Command
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.examples import example_of
from tests.api.fake_replica import FakeReplica
from tests.api.identity_provider import SSO, Idp, Visitor, identity_provider
from tests.api.support.accounts import (
    NEW_PASSWORD,
    create_token,
    mailed_reset_code,
    register_with_trusted_address,
)
from tests.api.support.delivery import LOOPBACK_WEBHOOKS_CONFIG
from tests.api.support.events import listen
from tests.api.support.paths import AUTH, CONFIRM_RESET, ME, RESET, USERS
from tests.api.support.responses import expect_success
from tests.api.support.second_factors import (
    enrol_passkey,
    log_in_with_passkey,
    login_ticket,
    passkey_challenge,
)

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])

ADMIN = "/api/v1/admin"
OFFLINE = (Cause.RESTORE, Cause.REVOKE_ACCESS, Cause.RECOVER)
WORKING = (Effect.STAYS, Effect.NARROWS)


class Holder:
    """The test user Alice, an admin and staff member who holds one credential of each kind of access."""

    def __init__(self, node: Node, idp: Idp) -> None:
        self.node, self.idp, self.password = node, idp, PASSWORD

    async def post(self, path: str, body: Any = None, token: str | None = None) -> Any:
        answer = await self.node.post(path, body, token or self.own)
        assert answer.ok, await answer.text()
        return await answer.json() if answer.status not in (202, 204) else None

    async def log_in(self, code: str) -> Any:
        answer = await self.node.post(f"{AUTH}/login", {"login": "alice", "password": self.password})
        ticket = (await answer.json(content_type=None)).get("ticket")
        return (
            await (await self.node.post(f"{AUTH}/factor", {"ticket": ticket, "code": code})).json(
                content_type=None
            )
            if ticket
            else {}
        )

    async def set_up(self) -> None:
        node = self.node
        await register_with_trusted_address(node)
        self.id = node.replica.state.accounts.users_by_login["alice"]
        self.admin, self.bob = await node.admin(), await node.user("bob")
        await self.post(f"{USERS}/{self.id}/promote", {}, self.admin)
        await self.post(f"{USERS}/{self.id}/staff", {"staff_of": ["hq"]}, self.admin)
        await self.idp.configure(required_group="staff")
        self.idp.claims["groups"] = ["staff"]
        visitor = Visitor(node)
        await visitor.by_password("alice")
        assert await visitor.finish(await visitor.begin(await visitor.link_path(node))) == "ok"
        self.own = (await node.tokens("alice"))["access_token"]
        self.passkey = await enrol_passkey(node, self.own)
        self.codes = (await self.post(f"{ME}/recovery-codes"))["recovery_codes"]
        self.session = (await self.log_in(self.codes.pop()))["access_token"]
        self.token = (await create_token(node, self.own, "bookings:read"))["token"]
        self.feed = (await self.post(f"{ME}/calendars", {"space_id": "hq", "names": True}))["path"]
        self.invitation = (await self.post(f"{ADMIN}/invitations", {"uses": 5}))["code"]
        assert (await node.put(f"{ME}/deputies", {"logins": ["bob"]}, self.own)).ok
        assert (await node.put(f"{ME}/visibility", {"shown_to": "everybody"}, self.own)).ok
        assert (await node.put(f"{ME}/colleagues", {"logins": ["alice"]}, self.bob)).ok
        services = node.client.app[SERVICES]
        config = services.config
        services.config = replace(config, web=replace(config.web, public_url="https://desks.example"))
        await self.post(f"{ME}/devices", example_of("POST", f"{ME}/devices"))
        service = (await self.post(f"{ADMIN}/service-accounts", {"login": "lights"}))["id"]
        wish = {"name": "Lights", "scopes": ["bookings:read"]}
        self.secret = (await self.post(f"{ADMIN}/service-accounts/{service}/tokens", wish))["token"]
        wish = {"name": "People", "scopes": ["admin:people"]}
        self.people_secret = (await self.post(f"{ADMIN}/service-accounts/{service}/tokens", wish))["token"]
        self.kiosk = (await self.post("/api/v1/spaces/hq/kiosks", {"name": "Lobby"}))["key"]
        self.webhook = (await self.post(f"{ADMIN}/webhooks", {"url": "https://127.0.0.1/hook"}))["id"]
        services.config = config
        await self.post(RESET, {"login": "alice"})
        self.reset_code = mailed_reset_code(node)

    async def set_active(self, *, active: bool) -> None:
        self.idp.claims["groups"] = ["staff"] if active else []
        callback = await (visitor := Visitor(self.node)).begin()
        location = await visitor.go(callback)
        if active:
            ticket = URL(location.removeprefix("/#")).query["ticket"]
            await self.post(f"{AUTH}/factor", {"ticket": ticket, "code": self.codes.pop()})

    async def undergo(self, cause: Cause, *, by_administrator: bool) -> None:
        node, user = self.node, f"{USERS}/{self.id}"
        match cause:
            case Cause.PASSWORD_CHANGE:
                await self.post(f"{ME}/password", {"old_password": PASSWORD, "new_password": NEW_PASSWORD})
                self.password = NEW_PASSWORD
            case Cause.RESET if by_administrator:
                self.password = (await self.post(f"{user}/reset-password", {}, self.admin))[
                    "one_time_password"
                ]
            case Cause.RESET:
                await self.post(CONFIRM_RESET, {"code": self.reset_code, "new_password": NEW_PASSWORD})
                self.password = NEW_PASSWORD
            case Cause.NOT_ME:
                record = (await expect_success(await node.get(f"{ME}/security-log", self.own)))["items"][0]
                await self.post(f"{ME}/security-log/{record['number']}/not-me")
            case Cause.LOG_OUT if by_administrator:
                await self.post(f"{user}/end-sessions", {}, self.admin)
            case Cause.LOG_OUT:
                await self.post(f"{AUTH}/logout-everywhere")
            case Cause.FACTORS:
                await self.post(f"{user}/reset-factors", {}, self.admin)
            case Cause.BLOCK:
                await self.post(f"{user}/block", {}, self.admin)
            case Cause.LIST_BLOCK:
                body = {
                    "what": "people",
                    "csv": "login,status\nalice,Terminated",
                    "answers": {"block-1": "block"},
                }
                await self.post(f"{ADMIN}/import", body, self.admin)
            case Cause.DEMOTION:
                await self.post(f"{user}/demote", {}, self.admin)
            case Cause.STAFF_LOSS:
                await self.post(f"{user}/staff", {"staff_of": []}, self.admin)
            case Cause.DEACTIVATION:
                await self.set_active(active=False)
            case Cause.ERASURE:
                assert (await node.delete(user, self.admin)).ok
            case Cause.LOG_OUT_ALL:
                await self.post(f"{ADMIN}/end-sessions", {"tokens": True}, self.admin)
            case _:
                assert cause in OFFLINE
                revocation.revoke_all(node.replica.state, cause)

    async def undo(self, cause: Cause) -> None:
        if cause is Cause.DEACTIVATION:
            await self.set_active(active=True)
        else:
            what = "promote" if cause is Cause.DEMOTION else "unblock"
            await self.post(f"{USERS}/{self.id}/{what}", {}, self.admin)

    async def working(self) -> dict[Access, bool]:
        """Return whether each kind of access, except the event stream, still works."""
        node, state = self.node, self.node.replica.state
        admin, bob = await node.admin(), (await node.tokens("bob"))["access_token"]
        newcomer = {"login": f"new{state.index}", "password": PASSWORD, "invitation": self.invitation}
        reset = await node.post(CONFIRM_RESET, {"code": self.reset_code, "new_password": "short"})
        reminder = Mock(AttendeeReminded, user_id=self.id)
        return {
            Access.SESSION: (await node.get(ME, self.session)).ok,
            Access.TOKEN: (await node.get(ME, self.token)).ok,
            Access.RESET_LINK: "weak-password" in await reset.text(),
            Access.OWN_LINK: bool(state.sso.identities_of(self.id)),
            Access.PASSKEY: await log_in_with_passkey(node, self.passkey.get(await passkey_challenge(node)))
            == 200,
            Access.RECOVERY_CODE: "access_token" in await self.log_in(self.codes.pop()),
            Access.FEED: (await node.get(self.feed)).ok,
            Access.INVITATION: (await node.post(f"{AUTH}/register", newcomer)).ok,
            Access.DEPUTY: self.id in await (await node.get(f"{ME}/deputies", bob)).text(),
            Access.FOLLOWER: self.id in await (await node.get(f"{ME}/colleagues", bob)).text(),
            Access.PUSH: bool(devices_to_notify(state, (state.index + 1, 0), reminder)),
            Access.SERVICE_SECRET: (await node.get(ME, self.secret)).ok,
            Access.PEOPLE_SECRET: (await node.get(ME, self.people_secret)).ok,
            Access.KIOSK: (await node.get(f"/api/v1/kiosks/{self.kiosk}")).ok,
            Access.WEBHOOK: (await (await node.get(f"{ADMIN}/webhooks/{self.webhook}", admin)).json())[
                "state"
            ]
            == "active",
        }


@pytest.fixture
def replica(replica: FakeReplica, monkeypatch: pytest.MonkeyPatch) -> FakeReplica:
    # This configuration allows webhooks to loopback addresses.
    monkeypatch.setattr("tests.api.conftest.CONFIG", LOOPBACK_WEBHOOKS_CONFIG)
    return replica


@pytest.fixture
async def alice(node: Node, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Holder]:
    # Suppress heartbeats, so that only a revocation event can end a stream.
    monkeypatch.setattr(hub, "HEARTBEAT_SECONDS", 3600.0)
    async with identity_provider(node) as idp:
        holder = Holder(node, idp)
        await holder.set_up()
        yield holder
    assert differences(node.replica.state) == []


def expected(cause: Cause, *effects: Effect) -> dict[Access, bool]:
    return {each: TABLE[each][cause] in effects for each in Access if each is not Access.STREAM}


@pytest.mark.system
@pytest.mark.parametrize(
    ("cause", "by_administrator"),
    [
        *((each, False) for each in Cause if each is not Cause.LAPSE),
        (Cause.RESET, True),
        (Cause.LOG_OUT, True),
    ],
)
async def test_each_account_event_revokes_exactly_the_credentials_listed_in_revocation_table(
    alice: Holder, cause: Cause, by_administrator: bool
) -> None:
    assert all((await alice.working()).values())
    stream = await listen(alice.node, alice.session)
    await alice.undergo(cause, by_administrator=by_administrator)
    assert TABLE[Access.STREAM][cause] is Effect.ENDS
    if cause not in OFFLINE:  # Offline causes restart the nodes, which ends all streams anyway.
        assert await stream.next() is None
    stream.answer.close()
    paused_link = {Access.OWN_LINK: True} if TABLE[Access.OWN_LINK][cause] is Effect.PAUSED else {}
    assert await alice.working() == expected(cause, *WORKING) | paused_link
    if cause in (Cause.BLOCK, Cause.LIST_BLOCK, Cause.DEMOTION, Cause.DEACTIVATION):
        await alice.undo(cause)
        assert await alice.working() == expected(cause, *WORKING, Effect.PAUSED)


async def test_revocation_table_covers_every_revoking_event_and_credential_type(node: Node) -> None:
    """`Cause.LAPSE` (automatic erasure of an idle account) is only compared with `Cause.ERASURE` here, because an idle account
    cannot hold most kinds of access. See `tests/statemachine/test_deletion.py`.
    """
    assert all(row[Cause.LAPSE] is row[Cause.ERASURE] for row in TABLE.values())
    for cause in set(Cause) - {*OFFLINE, Cause.LOG_OUT_ALL}:
        assert ended_by(cause) <= {
            Access.SESSION,
            Access.STREAM,
            Access.TOKEN,
            Access.PEOPLE_SECRET,
            *revocation.OF_ONE_USER,
        }
    with_secrets = {each.__name__ for each in get_args(Command) if "secret_hash" in each.__struct_fields__}
    rows = {"MakeToken", "AskReset", "FinishReset", "OpenCalendar", "AddKiosk", "Invite", "AskToRegister"}
    # A personal invitation link is revoked like a reset link, and also along with its creator's invitations.
    rows |= {"AcceptInvitation"}
    assert with_secrets == rows, "a new kind of secret needs a row in the revocation table"


@pytest.mark.slow
@pytest.mark.usefixtures("released_rules")
async def test_rules_version_2_keeps_old_revocation_behaviour_and_upgrade_restores_no_access(
    alice: Holder,
) -> None:
    state = alice.node.replica.state
    state.version = 2
    await alice.undergo(Cause.RESET, by_administrator=False)
    ended = {each for each, works in (await alice.working()).items() if not works}
    assert ended == {Access.SESSION, Access.TOKEN, Access.RESET_LINK, Access.OWN_LINK}
    await alice.undergo(Cause.BLOCK, by_administrator=True)
    assert state.registration.invitations
    state.version = 3
    await alice.undo(Cause.BLOCK)
    assert not state.registration.invitations


@pytest.mark.slow
async def test_after_password_reset_passkey_must_first_be_used_with_new_password(alice: Holder) -> None:
    node = alice.node
    intruder = await enrol_passkey(node, alice.session)
    await alice.undergo(Cause.RESET, by_administrator=False)
    for device in (alice.passkey, intruder):
        answer = await node.post(f"{AUTH}/factor", {"passkey": device.get(await passkey_challenge(node))})
        await expect_problem(answer, 403, "factor-review-needed")
    refused = await node.post(f"{AUTH}/login", {"login": "alice", "password": NEW_PASSWORD})
    assert "ask an administrator" in (await expect_problem(refused, 403, "factor-needed"))["detail"]
    ticket = await login_ticket(node, NEW_PASSWORD)
    assert (
        await log_in_with_passkey(
            node, alice.passkey.get(await passkey_challenge(node, ticket=ticket)), ticket=ticket
        )
        == 200
    )
    assert [
        await log_in_with_passkey(node, each.get(await passkey_challenge(node)))
        for each in (alice.passkey, intruder)
    ] == [
        200,
        403,
    ]


@pytest.mark.slow
async def test_passkey_suspended_by_password_reset_is_reenabled_after_reauthentication(alice: Holder) -> None:
    node, factors = alice.node, "/api/v1/me/factors"
    spare = await enrol_passkey(node, alice.session)
    await alice.undergo(Cause.RESET, by_administrator=False)
    ticket = await login_ticket(node, NEW_PASSWORD)
    proof = {"ticket": ticket, "passkey": alice.passkey.get(await passkey_challenge(node, ticket=ticket))}
    token = (await expect_success(await node.post(f"{AUTH}/factor", proof)))["access_token"]
    items = (await expect_success(await node.get(factors, token)))["items"]
    assert [each["needs_review"] for each in items] == [False, True]
    keep = f"{factors}/{items[1]['id']}/keep"
    await expect_problem(await node.post(keep, {}, await node.user("mallory")), 404, "factor-not-found")
    node.replica.advance(301)
    await expect_problem(await node.post(keep, {}, token), 403, "step-up-needed")
    assert await log_in_with_passkey(node, spare.get(await passkey_challenge(node))) == 403
    ticket = await login_ticket(node, NEW_PASSWORD)
    proof = {"ticket": ticket, "passkey": alice.passkey.get(await passkey_challenge(node, ticket=ticket))}
    token = (await expect_success(await node.post(f"{AUTH}/factor", proof)))["access_token"]
    assert (await node.post(keep, {}, token)).status == 204
    assert await log_in_with_passkey(node, spare.get(await passkey_challenge(node))) == 200


@pytest.mark.slow
async def test_logging_out_user_without_sessions_revokes_calendar_feed(alice: Holder) -> None:
    await alice.undergo(Cause.LOG_OUT_ALL, by_administrator=True)
    await alice.undergo(Cause.LOG_OUT, by_administrator=True)
    assert (await alice.node.get(alice.feed)).status == 404


@pytest.mark.slow
@pytest.mark.parametrize("path", ["providers/corp", "providers/corp/users/{}"])
async def test_deactivated_user_stays_blocked_after_sso_link_is_removed(alice: Holder, path: str) -> None:
    await alice.set_active(active=False)
    # A reset removes user-created SSO links, but keeps a deactivated link, which locks the user out.
    await alice.undergo(Cause.RESET, by_administrator=True)
    assert not await alice.log_in(alice.codes[0])
    assert (await alice.node.delete(f"{SSO}/{path.format(alice.id)}", alice.admin)).ok
    answer = await alice.node.post(f"{AUTH}/login", {"login": "alice", "password": alice.password})
    await expect_problem(answer, 403, "user-blocked")
    assert (await alice.node.get("/api/v1/events?limit=100&type=deskraft.user.blocked", alice.admin)).ok
    await alice.undo(Cause.BLOCK)
    assert "access_token" in await alice.log_in(alice.codes[0])
