"""Log-in throttling: failed log-ins are counted before they happen.

The counts and the delays are replicated (`statemachine/accounts/login_throttle/rules.py`). An attempt is *admitted* before its password is
checked, and counts from that moment as if it had failed; a successful log-in resets the counts. So attempts that arrive together, on
one node or on all, are admitted no faster than one after the other. (A count that grows only when a check has ended admits every
request of a burst.)

- The first attempts under a key (UNCOUNTED) are admitted by the node alone. Most people who mistype do so once or twice, and a log-in
  that succeeds is one entry of the log. They count on the node, and the next command carries them.
- Every other attempt is admitted by the log, `CountLogIns`: one command for each password that is checked, and none for a refused one.

Keys are keyed hashes of the login and of a coarse address (a /24 of IPv4, a /56 of IPv6), so the state holds neither. The address is
the one of the connection, or what a trusted proxy reports (`api/core/transport/client_address.py`).

**Devices.** A log-in gives a *device token*, which says that this client has logged in as this user before (OWASP's device cookie).
With it a client is throttled by its own failures only, and other clients cannot keep it waiting. It grants no access.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import math

from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport.client_address import address_of, network_of
from deskraft.node.config.keyring import Keyring
from deskraft.node.replica import OutcomeUnknownError, Replica, UnavailableError
from deskraft.statemachine.accounts.login_throttle.model import CountLogIns
from deskraft.statemachine.accounts.login_throttle.rules import MAX_COUNT, PURGE_MS, delay_ms, until_ms

UNCOUNTED = 2  # attempts under one key that a node admits without the log
UNCOUNTED_OF_ADDRESS = 20  # the same for all logins of one address: an office may be behind it
MAX_KEPT_KEYS = 10_000  # the one that came first is forgotten
DEVICE_MS = 180 * 24 * 3600 * 1000
_KEY_BYTES = 12
_MAC_BYTES = 18
_THROTTLE_PURPOSE, _DEVICE_PURPOSE = b"login throttle", b"device token"


class _Uncounted:
    """Attempts under one key that this node has admitted and that are not in the log."""

    __slots__ = ("failed", "last_ms", "trying")

    def __init__(self) -> None:
        self.failed = 0
        self.last_ms = 0
        self.trying = 0

    @property
    def count(self) -> int:
        """Attempts that have failed, or may yet."""
        return self.failed + self.trying


class Attempt:
    """One admitted log-in, a context manager around the verification of its password."""

    __slots__ = ("_failed", "_throttle", "_uncounted", "keys")

    def __init__(self, throttle: LoginThrottle, keys: tuple[str, ...], uncounted: tuple[str, ...]) -> None:
        self._throttle = throttle
        self._uncounted = uncounted  # the keys under which the log does not count it
        self._failed = False
        self.keys = keys

    def __enter__(self) -> Attempt:
        return self

    def __exit__(self, *_: object) -> None:
        self._throttle.end(self._uncounted, failed=self._failed)
        self._uncounted = ()

    def failed(self) -> None:
        """The password was wrong."""
        self._failed = True

    @property
    def of_known_device(self) -> bool:
        """Whether the client has logged in as this user before."""
        return self.keys[0][0] == "d"

    def keys_to_clear(self) -> tuple[str, ...]:
        """The keys under which the log counts failures that a success makes good."""
        return self._throttle.keys_to_clear(self.keys)

    def succeeded(self) -> None:
        """The password was right."""
        self._throttle.purge(self.keys)


class LoginThrottle:
    """Admits log-in attempts, or refuses them during a backoff."""

    def __init__(self, replica: Replica, secret: Keyring) -> None:
        self._replica = replica
        self._keys = secret.keys(_THROTTLE_PURPOSE)
        self._uncounted: dict[str, _Uncounted] = {}

    @property
    def admitting(self) -> int:
        """Attempts under way that the log does not count."""
        return sum(local.trying for local in self._uncounted.values())

    async def log_in(
        self, login_key: str, address: str | None, device: str | None, timeout_seconds: float
    ) -> Attempt:
        """Admit an attempt to log in; `device` is a known one's name. Raises `ApiError("too-many-attempts")`."""
        if device is not None:
            return await self._admit((self._name("d", login_key, device),), timeout_seconds)
        network = self._name("n", login_key, network_of(address))
        anywhere = self._name("l", login_key, "")
        any_login = self._name("a", "", address_of(address))
        return await self._admit((network, anywhere, any_login), timeout_seconds)

    async def confirmation(self, session_id: str, timeout_seconds: float) -> Attempt:
        """Admit an attempt to name one's own password again, within a session. Raises `ApiError("too-many-attempts")`."""
        return await self._admit((self._name("d", "session", session_id),), timeout_seconds)

    def name_of_client(self, address: str | None) -> str:
        """The client address as the state may know it, for counts of other things than log-ins."""
        return self._name("c", "", address_of(address))

    def name_of_network(self, address: str | None) -> str:
        """The same of its coarse network, for counts of registrations."""
        return self._name("r", "", network_of(address))

    async def _admit(self, keys: tuple[str, ...], timeout_seconds: float) -> Attempt:
        # Nothing may be awaited between looking at the counts and adding to them.
        self._refuse_early(keys)
        failures = self._replica.state.accounts.login_failures
        counted = tuple(
            key for key in keys if key in failures or self._count_of(key) >= _uncounted_under(key)
        )
        uncounted = tuple(key for key in keys if key not in counted)
        for key in keys:
            self._of(key).trying += 1
        if not counted:
            return Attempt(self, keys, uncounted)
        carried = {key: self._of(key).failed for key in counted}
        admitted = False
        try:
            attempts = tuple((key, min(MAX_COUNT, 1 + carried[key])) for key in counted)
            admitted = await self._count(CountLogIns(attempts), timeout_seconds)
        finally:
            self.end(counted, failed=False, carried=carried if admitted else None)
            if not admitted:
                self.end(uncounted, failed=False)
        if not admitted:
            self._refuse_early(keys)
            raise _api_error(1)  # a concurrent attempt has reset the failure count
        return Attempt(self, keys, uncounted)

    async def _count(self, command: CountLogIns, timeout_seconds: float) -> bool:
        """Whether the log admits it. Raises UnavailableError: no password has been checked then, whatever was counted."""
        try:
            outcome = await self._replica.execute(
                command,
                scope="login-throttle",
                key=None,
                fingerprint=b"",
                session_id="",
                timeout_seconds=timeout_seconds,
            )
        except OutcomeUnknownError as error:
            raise UnavailableError("timed out waiting for a leader to admit the log-in") from error
        return outcome.ok

    def _refuse_early(self, keys: tuple[str, ...]) -> None:
        """Refuse without the log what the log would refuse."""
        wait_ms = max(self._until_ms(key) for key in keys) - self._replica.now_ms()
        if wait_ms > 0:
            raise _api_error(math.ceil(wait_ms / 1000))

    def _until_ms(self, key: str) -> int:
        """When the next attempt under a key may be made."""
        noted, local = self._replica.state.accounts.login_failures.get(key), self._uncounted.get(key)
        count = self._count_of(key)
        if local is None or not count:
            return until_ms(noted)
        last_ms = local.last_ms
        if noted is not None:
            count, last_ms = count + noted.count, max(last_ms, noted.last_ms)
        if local.trying:
            last_ms = max(last_ms, self._replica.now_ms())
        return last_ms + delay_ms(key, count)

    def _count_of(self, key: str) -> int:
        """The count to add to the state's. For a whole address only failures count: a hundred people may log in at once."""
        local = self._uncounted.get(key)
        if local is None:
            return 0
        if local.failed and self._replica.now_ms() - local.last_ms >= PURGE_MS:
            local.failed = 0
        return local.failed if key[0] == "a" else local.count

    def end(self, keys: tuple[str, ...], *, failed: bool, carried: dict[str, int] | None = None) -> None:
        """An attempt has ended on this node, or the log counts it from now on, with those that it `carried`."""
        for key in keys:
            local = self._uncounted.get(key)
            if local is None:
                continue
            local.trying = max(0, local.trying - 1)
            if carried is not None:
                local.failed = max(0, local.failed - carried[key])
            if failed:
                local.failed += 1
                local.last_ms = self._replica.now_ms()
            if not local.count:
                del self._uncounted[key]

    def keys_to_clear(self, keys: tuple[str, ...]) -> tuple[str, ...]:
        """Those of the keys that a log-in makes good and the state counts under."""
        return tuple(
            key for key in keys if key[0] != "a" and key in self._replica.state.accounts.login_failures
        )

    def purge(self, keys: tuple[str, ...]) -> None:
        """Forget the failures that only this node knows."""
        for key in keys:
            local = self._uncounted.get(key)
            if local is not None and key[0] != "a":
                local.failed = 0
                if not local.trying:
                    del self._uncounted[key]

    def _of(self, key: str) -> _Uncounted:
        local = self._uncounted.get(key)
        if local is None:
            while len(self._uncounted) >= MAX_KEPT_KEYS:
                del self._uncounted[next(iter(self._uncounted))]
            local = self._uncounted[key] = _Uncounted()
        return local

    def _name(self, kind: str, login_key: str, rest: str) -> str:
        text = f"{len(login_key)}:{login_key}{rest}"
        digest = hashlib.blake2b(
            text.encode(), key=self._keys.active, digest_size=_KEY_BYTES, person=kind.encode()
        )
        return kind + digest.hexdigest()


def _uncounted_under(key: str) -> int:
    return UNCOUNTED_OF_ADDRESS if key[0] == "a" else UNCOUNTED


def _api_error(seconds: int) -> ApiError:
    detail = f"Too many log-ins have failed. Try again in {seconds} seconds."
    return ApiError("too-many-attempts", detail, headers={"Retry-After": str(seconds)})


class DeviceTokens:
    """Writes and reads device tokens: `session.mac`, bound to the user."""

    def __init__(self, secret: Keyring) -> None:
        self._keys = secret.keys(_DEVICE_PURPOSE)

    def issue(self, user_id: str, session_id: str) -> str:
        """The token of the device that opened a session: the same session gives the same token."""
        return f"{session_id}.{_mac(self._keys.active, user_id, session_id)}"

    def read(self, token: str | None, user_id: str, now_ms: int, strange_before_ms: int = 0) -> str | None:
        """The name of the device, or None when the token is not one of this user's, too old, or from before all were logged out."""
        session_id, _, mac = (token or "").partition(".")
        if not mac.isascii() or not any(
            hmac.compare_digest(_mac(key, user_id, session_id), mac) for key in self._keys.values()
        ):
            return None
        made_ms = int(session_id.replace("-", "")[:12], 16)  # a UUIDv7 begins with the time; ours, by the mac
        return session_id if now_ms - made_ms < DEVICE_MS and made_ms >= strange_before_ms else None


def _mac(key: bytes, user_id: str, session_id: str) -> str:
    digest = hashlib.blake2b(f"{user_id}\n{session_id}".encode(), key=key, digest_size=_MAC_BYTES).digest()
    return base64.urlsafe_b64encode(digest).decode("ascii")
