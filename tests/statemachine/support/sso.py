"""Shared helpers for the tests of sso."""

from __future__ import annotations

from deskraft.statemachine.accounts.sso_settings.model import (
    Provider,
    Sealed,
)

CORP = Provider("a", "A", "https://a", "c", None, (), "l", "m", "g", "root", "staff", (), "create", 1)
SEALED = Sealed((("kid", b"box"),), (), b"")
