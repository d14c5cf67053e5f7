"""Shared helpers for the tests of site."""

from __future__ import annotations

from pathlib import Path

import deskraft.api.static_site

WEB = Path(deskraft.api.static_site.__file__).parent / "web"
