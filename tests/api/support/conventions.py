"""Shared helpers for the tests of conventions."""

from __future__ import annotations

from deskraft.api.app import API_ROUTES

QUERIES = {
    "/api/v1/spaces/{space_id}/availability": "?date=2026-12-01",
    "/api/v1/spaces/{space_id}/day": "?date=2026-12-01",
    "/api/v1/spaces/{space_id}/people": "?date=2026-12-01",
    "/api/v1/spaces/{space_id}/seats/{seat_id}/day": "?date=2026-12-01",
    "/api/v1/spaces/{space_id}/cost": "?seat_id=A1&starts_at=2026-12-01T07:00:00Z",
    "/api/v1/suggestions": "?date=2026-12-01&time=10:00",
    "/api/v1/rooms": "?date=2026-12-01&time=10:00",
    "/api/v1/admin/reports/occupancy": "?space_id=hq&from=2026-12-01&to=2026-12-01",
    "/api/v1/admin/reports/bookings": "?from=2026-12-01&to=2026-12-01",
    "/api/v1/admin/reports/people": "?from=2026-12-01&to=2026-12-01",
    "/api/v1/admin/export": "?what=people",
    "/api/v1/admin/passes/plan-change": "?group_id=team&unit=day",
}
TAGGED = [call for call in API_ROUTES if call.tagged]
