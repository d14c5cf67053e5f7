"""Detects links that died without being closed, because a firewall forgot them or a host got a new address.

Writes to such a link succeed for minutes, so only the receiver can notice. Every member sends heartbeats, and a node that
receives no byte from a peer for SILENCE_SECONDS closes both links and redials. Its hello says that it does not hear the peer,
which then redials too. Any byte counts, so a slow link may take any time for one frame. No socket option is needed.

Time is counted in checks, so a stall of this node's event loop, during which data waits unread, counts as one check.

**Releases up to 0.8.0** neither send nor read that field of the hello. They redial every three seconds while they hear nothing.
So two of their hellos in a row mean that they do not hear this node, and a pause in this node's dialling makes them redial.
"""

from __future__ import annotations

import math

CHECK_SECONDS = 0.5
SILENCE_SECONDS = 4.5  # Both links with a peer are closed after this long without a byte from that peer.
# A hello says nothing about a younger outbound link, because the two handshakes may have crossed.
SETTLED_SECONDS = 3.0
OLD_RELEASE_REPEAT_SECONDS = 5.0  # The longest interval between two hellos that count as being in a row.
OLD_RELEASE_PAUSE_SECONDS = 4.0


class LinkWatch:
    """Decides when the links with one peer are dead. It uses no clock and no sockets."""

    def __init__(self) -> None:
        self._now = 0.0  # Advances by CHECK_SECONDS with each check.
        self._heard_at = 0.0
        self._dialled_at = 0.0
        self._old_hello_at = -math.inf
        self._paused_until = 0.0
        self._needs_pause = False

    @property
    def may_dial(self) -> bool:
        """False while this node stays silent to make a peer of an old release redial."""
        return self._now >= self._paused_until

    def check(self, *, is_silent: bool) -> bool:
        """Return whether both links must be closed. `is_silent`: a link is up, but no byte has arrived since the last check."""
        self._now += CHECK_SECONDS
        if not is_silent:
            self._heard_at = self._now
        if self._now - self._heard_at < SILENCE_SECONDS:
            return False
        self._heard_at = self._now
        if self._needs_pause:
            self._needs_pause = False
            self._paused_until = self._now + OLD_RELEASE_PAUSE_SECONDS
        return True

    def dialled(self) -> None:
        """Record that a new outbound link is up."""
        self._dialled_at = self._now
        self._old_hello_at = -math.inf

    def accepted(self, hears_listener: bool | None) -> bool:
        """Record a new inbound link, and return whether its hello shows that the outbound link is dead."""
        is_old_release = hears_listener is None
        self._needs_pause = is_old_release
        self._paused_until = 0.0
        if self._now - self._dialled_at < SETTLED_SECONDS:
            return False
        if not is_old_release:
            return not hears_listener
        is_repeated = self._now - self._old_hello_at <= OLD_RELEASE_REPEAT_SECONDS
        self._old_hello_at = self._now
        return is_repeated
