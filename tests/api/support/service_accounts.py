"""Shared helpers for the tests of service accounts."""

from __future__ import annotations

from typing import Any

SERVICES, GRANT, BOOKINGS = "/api/v1/admin/service-accounts", "/api/v1/auth/token", "/api/v1/bookings"


def form_of(made: dict[str, Any]) -> dict[str, str]:
    return {"grant_type": "client_credentials", "client_id": made["id"], "client_secret": made["token"]}
