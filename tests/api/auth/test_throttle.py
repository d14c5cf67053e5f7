"""Tests for login throttling: its effect on attackers and on legitimate users, and its cost in log entries."""

import asyncio

import pytest

from deskraft.api.auth import login_throttle
from deskraft.api.auth.login_throttle import DeviceTokens, LoginThrottle
from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport.client_address import network_of
from deskraft.api.core.uuid7 import uuid7
from deskraft.node.config.keyring import Keyring
from deskraft.node.replica import OutcomeUnknownError, UnavailableError
from deskraft.statemachine.accounts.login_throttle.model import CountLogIns
from deskraft.statemachine.accounts.login_throttle.rules import TERMS
from deskraft.statemachine.accounts.sessions.model import OpenSession
from tests.api.conftest import PASSWORD, SECRET, Node, expect_problem
from tests.api.fake_replica import FakeReplica

LOGIN, CHANGE = "/api/v1/auth/login", "/api/v1/me/password"
SECONDS = 5.0


def counted(replica: FakeReplica) -> list[tuple[str, int]]:
    return [
        each for command in replica.commands if isinstance(command, CountLogIns) for each in command.attempts
    ]


async def guess(here: LoginThrottle, login: str = "alice", address: str | None = "192.0.2.7") -> None:
    """Make one failed login attempt through the throttle."""
    with await here.log_in(login, address, None, SECONDS) as attempt:
        attempt.failed()
    await here.replicate_failures(address, SECONDS)


async def fail(node: Node, login: str, times: int) -> None:
    for _ in range(times):
        answer = await node.post(LOGIN, {"login": login, "password": "wrong one"})
        await expect_problem(answer, 401, "wrong-credentials")


@pytest.mark.parametrize("login", ["alice", "nobody"])
async def test_throttle_delay_is_same_for_known_and_unknown_logins(node: Node, login: str) -> None:
    await node.register("alice")
    await node.register("bobby")
    await fail(node, login, 5)
    for seconds in (2, 4, 8):
        answer = await node.post(LOGIN, {"login": login, "password": PASSWORD})
        await expect_problem(answer, 429, "too-many-attempts")
        assert answer.headers["Retry-After"] == str(seconds)
        node.replica.advance(seconds)
        await fail(node, login, 1)
    assert await node.tokens("bobby")


async def test_failed_login_counts_are_replicated_under_hashed_keys_from_third_failure(node: Node) -> None:
    await node.register("alice")
    await fail(node, "alice", 2)
    assert counted(node.replica) == []
    await fail(node, "alice", 1)
    assert sorted(row.count for row in node.replica.state.accounts.login_failures.values()) == [3, 3]
    assert all("alice" not in key for key in node.replica.state.accounts.login_failures)
    await fail(node, "alice", 1)
    assert {row.count for row in node.replica.state.accounts.login_failures.values()} == {4}
    await node.tokens("alice")
    assert not node.replica.state.accounts.login_failures, "the log-in made them good"


async def test_known_device_is_not_throttled_by_others_failed_logins(node: Node) -> None:
    await node.register("alice")
    await node.register("bobby")
    mine = (await node.tokens("alice"))["device_token"]
    bobs = (await node.tokens("bobby"))["device_token"]
    await fail(node, "alice", 5)
    body = {"login": "alice", "password": PASSWORD}
    await expect_problem(await node.post(LOGIN, body), 429, "too-many-attempts")
    for other in (bobs, "x.y", "", mine[:-1]):
        answer = await node.post(LOGIN, {**body, "device_token": other})
        await expect_problem(answer, 429, "too-many-attempts")
    assert (await node.post(LOGIN, {**body, "device_token": mine})).status == 200
    for _ in range(5):
        answer = await node.post(LOGIN, {**body, "password": "wrong one", "device_token": mine})
        await expect_problem(answer, 401, "wrong-credentials")
    answer = await node.post(LOGIN, {**body, "device_token": mine})
    await expect_problem(answer, 429, "too-many-attempts")


async def test_concurrent_attempts_across_nodes_do_not_bypass_throttle(node: Node) -> None:
    """Of 84 concurrent logins on three nodes, only the five allowed before throttling are admitted, plus the few that each node
    admits before it replicates its count.
    """
    await node.register("alice")
    nodes = [LoginThrottle(node.replica, SECRET) for _ in range(3)]
    looked_at = 0

    async def one(here: LoginThrottle) -> None:
        nonlocal looked_at
        try:
            attempt = await here.log_in("alice", "192.0.2.7", None, SECONDS)
        except ApiError:
            return
        looked_at += 1
        with attempt:
            await asyncio.sleep(0)  # Stands in for computing the password hash.
            attempt.failed()

    for expected in (5 + 3 * login_throttle.UNCOUNTED, 1, 1):
        looked_at = 0
        await asyncio.gather(*(one(nodes[number % 3]) for number in range(84)))
        assert looked_at <= expected
        assert looked_at > 0
        node.replica.advance(120)


@pytest.mark.slow
async def test_concurrent_http_logins_do_not_bypass_throttle(node: Node) -> None:
    """All requests are in flight before the first password is checked."""
    await node.register("alice")
    body = {"login": "alice", "password": "wrong one"}
    answers = await asyncio.gather(*(node.post(LOGIN, body) for _ in range(84)))
    assert sorted({answer.status for answer in answers}) == [401, 429]
    assert [answer.status for answer in answers].count(401) <= 5


async def test_concurrent_password_changes_do_not_bypass_throttle(node: Node) -> None:
    token = await node.user("alice")
    body = {"old_password": "guess", "new_password": "another horse"}
    answers = await asyncio.gather(*(node.post(CHANGE, body, token) for _ in range(40)))
    assert [answer.status for answer in answers].count(403) <= 5


async def test_failed_attempts_on_one_node_throttle_other_nodes(node: Node) -> None:
    """Without a leader, only the first few attempts are admitted. With a leader, the count is replicated to every node."""
    here, other = LoginThrottle(node.replica, SECRET), LoginThrottle(node.replica, SECRET)
    node.replica.failure = UnavailableError("no leader")
    for _ in range(login_throttle.UNCOUNTED):
        await guess(here)
    with pytest.raises(UnavailableError):
        await guess(here)
    node.replica.failure = None
    for _ in range(3):
        await guess(here)
    with pytest.raises(ApiError):
        await guess(here, address="192.0.2.99")
    with pytest.raises(ApiError):
        await guess(other)
    # Another network is admitted, because the per-login limit is not reached yet.
    await guess(other, address="198.51.100.1")


async def test_login_is_rejected_if_write_of_attempt_counter_has_unknown_outcome(node: Node) -> None:
    here = LoginThrottle(node.replica, SECRET)
    for _ in range(login_throttle.UNCOUNTED):
        await guess(here)
    node.replica.failure_after = OutcomeUnknownError("the leader is gone")
    with pytest.raises(UnavailableError):
        await guess(here)
    node.replica.failure_after = None
    assert not any(local.trying for local in here._uncounted.values())


async def test_failed_logins_for_many_usernames_throttle_the_ip_address(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Password spraying tries each login once, yet the address is throttled. A successful login does not reset the address."""
    monkeypatch.setitem(TERMS, "a", TERMS["a"]._replace(free=30))
    here = LoginThrottle(node.replica, SECRET)
    for number in range(30):
        await guess(here, f"login{number}")
    with pytest.raises(ApiError):
        await guess(here, "another")
    await guess(here, "another", address="192.0.2.8")
    device = DeviceTokens(SECRET).issue("u1", uuid7(node.replica.now_ms())).partition(".")[0]
    with await here.log_in("alice", "192.0.2.7", device, SECONDS) as attempt:
        attempt.succeeded()
    with pytest.raises(ApiError):
        await guess(here, "another")


@pytest.mark.system
@pytest.mark.parametrize("domain", ["", "@example.org"])
async def test_address_counts_each_typo_once_and_no_right_password(node: Node, domain: str) -> None:
    await node.register("alice")
    for number in range(25):
        await fail(node, f"person{number}{domain}", 1)
    for _ in range(TERMS["a"].free):
        await node.tokens("alice")
    assert [row.count for row in node.replica.state.accounts.login_failures.values()] == [25]


@pytest.mark.slow
async def test_burst_from_one_address_is_limited_on_every_node(node: Node) -> None:
    nodes = [LoginThrottle(node.replica, SECRET) for _ in range(3)]
    logins = (f"login{number}" for number in range(10_000))

    async def is_checked(here: LoginThrottle) -> bool:
        try:
            attempt = await here.log_in(next(logins), "192.0.2.7", None, SECONDS)
        except ApiError:
            return False
        with attempt:
            await asyncio.sleep(0)  # Stands in for computing the password hash.
            attempt.failed()
        await here.replicate_failures("192.0.2.7", SECONDS)
        return True

    async def burst(targets: list[LoginThrottle]) -> int:
        return sum(await asyncio.gather(*(is_checked(here) for here in targets * 300)))

    assert await burst(nodes[:1]) == TERMS["a"].free
    for _ in range(3):
        assert await burst(nodes) == 0
        node.replica.advance(5)
        assert await burst(nodes) == len(nodes)


async def test_right_passwords_do_not_prolong_backoff_of_address(node: Node) -> None:
    here = LoginThrottle(node.replica, SECRET)
    for number in range(TERMS["a"].free):
        await guess(here, f"login{number}")
    node.replica.advance(1)
    for number in range(50):
        with await here.log_in(f"login{number}", "192.0.2.7", None, SECONDS) as attempt:
            attempt.succeeded()


async def test_attempts_refused_for_overload_count_once(node: Node) -> None:
    here = LoginThrottle(node.replica, SECRET)
    for _ in range(4):
        await guess(here)
    for _ in range(20):
        with await here.log_in("alice", "192.0.2.7", None, SECONDS):
            pass  # The password is not checked.
    await guess(here)
    with pytest.raises(ApiError):
        await guess(here)


async def test_node_local_failure_counters_are_bounded(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(login_throttle, "MAX_KEPT_KEYS", 10)
    here = LoginThrottle(node.replica, SECRET)
    for number in range(50):
        await guess(here, f"login{number}", address=None)
    assert len(here._uncounted) <= 10


async def test_wrong_old_password_throttles_password_change_but_not_login(node: Node) -> None:
    token = await node.user("alice")
    body = {"old_password": "guess", "new_password": "another horse"}
    for _ in range(5):
        await expect_problem(await node.post(CHANGE, body, token), 403, "wrong-password")
    await expect_problem(await node.post(CHANGE, body, token), 429, "too-many-attempts")
    assert await node.tokens("alice"), "log-ins are not delayed by that"


async def test_login_commits_exactly_one_raft_command(node: Node) -> None:
    await node.register("alice")
    before = len(node.replica.commands)
    await node.tokens("alice")
    (command,) = node.replica.commands[before:]
    assert isinstance(command, OpenSession)
    assert command.forget == ()


def test_device_token_is_bound_to_user_and_expires() -> None:
    tokens, now_ms = DeviceTokens(SECRET), 1_800_000_000_000
    session = uuid7(now_ms)
    token = tokens.issue("u1", session)
    assert tokens.read(token, "u1", now_ms) == session
    assert tokens.read(token, "u2", now_ms) is None
    assert tokens.read(token, "u1", now_ms + login_throttle.DEVICE_MS) is None
    assert (
        DeviceTokens(Keyring(["another secret that is long enough to be one"])).read(token, "u1", now_ms)
        is None
    )
    for wrong in (None, "", ".", token + "x", "é.é", token.replace(".", "")):
        assert tokens.read(wrong, "u1", now_ms) is None


@pytest.mark.parametrize(
    ("address", "network"),
    [
        ("192.0.2.77", "192.0.2.0/24"),
        ("::ffff:192.0.2.77", "192.0.2.0/24"),
        ("2001:db8:1:2:3::4", "2001:db8:1::/56"),
        ("fe80::1%eth0", "fe80::/56"),
        (None, "unknown"),
        ("nonsense", "unknown"),
    ],
)
def test_addresses_are_grouped_into_ipv4_24_and_ipv6_56_networks(address: str | None, network: str) -> None:
    assert network_of(address) == network
