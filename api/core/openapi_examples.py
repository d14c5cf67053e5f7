"""Examples of the OpenAPI document: a body for each call that takes one, and what the ids of paths are.

They are about one story (Ada books a desk in a coworking of Moscow), decode by the real decoders, and are tried by a test.
"""

from __future__ import annotations

from typing import Any

_BOOKING = "01a2053b-b66b-7810-b4ce-cd20e2e8eddc"
_TEN = "2026-12-01T10:00:00+03:00"
_PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=="
_WISH: dict[str, Any] = {"space_id": "hq", "seat_id": "A1", "starts_at": _TEN, "slots": 2}

PATHS: dict[str, tuple[str, str]] = {
    "applicant_id": ("The id of somebody who waits to be let in.", _BOOKING),
    "booking_id": ("The id of a booking.", _BOOKING),
    "calendar_id": ("The id of a calendar feed.", _BOOKING),
    "number": ("The number of a record of the security log.", "42"),
    "device_id": ("The id of a browser that notifies somebody.", "1f0c5e9a7b3d2c4e6f801234"),
    "group_id": ("The id of a group.", "founders"),
    "id": ("The id of a member, as in cluster.yml.", "n4"),
    "index": ("A log index.", "42"),
    "key": ("The key of a kiosk.", "NgOBUy2AbRAPos"),
    "kiosk_id": ("The id of a kiosk.", _BOOKING),
    "login": ("The login of a user.", "ada"),
    "invitation_id": ("The id of an invitation.", _BOOKING),
    "link": ("What the mail with the code has there.", f"{_BOOKING}.0a1b.00112233445566778899aabbccddeeff"),
    "provider": ("The id of an identity provider.", "corp"),
    "seat_id": ("The id of a seat in its space.", "A1"),
    "secret": ("The secret part of a calendar's address.", "NgOBUy2AbRAPos"),
    "series_id": ("The id of a series of bookings.", _BOOKING),
    "session_id": ("The id of a session.", _BOOKING),
    "sink_id": ("The id of a sink.", _BOOKING),
    "space_id": ("The id of a space.", "hq"),
    "token_id": ("The id of an access token.", _BOOKING),
    "user_id": ("The id of a user.", _BOOKING),
    "waiting_id": ("The id of a place in a line.", _BOOKING),
    "webhook_id": ("The id of a webhook.", _BOOKING),
}
"""What a path parameter is, and one such."""

BODIES: dict[str, dict[str, Any]] = {
    "AddMemberBody": {"id": "n4", "raft": "10.0.0.4:7001", "api": "10.0.0.4:8001"},
    "AdmitBody": {"login": "ada"},
    "BreakGlassBody": {"logins": []},
    "LinkBody": {"password": "a long pass phrase"},
    "ProgramCodeBody": {"code": "NgOBUy2AbRAPos", "verifier": "NgOBUy2AbRAPosHxUuNyXo7cWpA1qgTfEd2Kb9RsLmZ"},
    "ProviderBody": {"name": "Example", "issuer": "https://id.example.org", "client_id": "deskraft"},
    "AskResetBody": {"login": "ada"},
    "ResetBody": {
        "code": "NgOBUy2AbRAPosHxUuNyXo7cWpA1qgTfEd2Kb9RsLmZ",
        "new_password": "a longer pass phrase",
    },
    "BasketBody": {"items": [_WISH, {**_WISH, "seat_id": "A2"}]},
    "BookBody": {"seat": "A1", "date": "2026-12-01", "time": "10:00", "space": "hq", "slots": 2},
    "BookingBody": {**_WISH, "note": "A quiet place, please"},
    "CalendarBody": {"space_id": "hq", "seat_id": "A1"},
    "CancelBody": {"booking_id": _BOOKING},
    "ChangePasswordBody": {
        "old_password": "a long pass phrase",
        "new_password": "a longer pass phrase",
    },
    "ClosuresBody": {"country": "RU", "year": 2027, "language": "ru"},
    "CodeBody": {"code": "7K2M9-QX4TD"},
    "DaysOffBody": {"first": "2026-12-28", "last": "2027-01-08", "reason": "Holiday"},
    "DeputiesBody": {"logins": ["bob"]},
    "DaysBody": {"first": "2026-12-31", "last": "2027-01-01", "reason": "New Year"},
    "EmptyBody": {},
    "LettersBody": {"ids": ["1204.0"]},
    "EraseBody": {"password": "a long pass phrase"},
    "FavouritesBody": {"seats": [{"space_id": "hq", "seat_id": "A1"}]},
    "GraceBody": {"grace_minutes": 15},
    "GroupBody": {"id": "founders", "name": "Founders"},
    "GroupNameBody": {"name": "Founders of 2019"},
    "ImportBody": {"what": "people", "csv": "login,groups\nada,founders\n"},
    "AskForInvitationBody": {"address": "ada@example.com", "language": "en"},
    "InviteBody": {"expires_in_days": 7, "groups": ["founders"], "address": "ada@example.com"},
    "JoinBody": {"space_id": "hq", "seat_id": "A1", "starts_at": _TEN},
    "KioskBody": {"name": "Lobby"},
    "LimitsBody": {"policies": [{"space_id": "hq", "policy": {"weekly_minutes": 2400}}]},
    "ColleaguesBody": {"logins": ["bob"]},
    "LoginBody": {"login": "ada", "password": "a long pass phrase"},
    "PageKeyBody": {"public_key": "04" + "5a" * 64},
    "HandOverBody": {"grant": "as it was given", "challenge": "as it was given", "signature": "5a" * 64},
    "SignInBody": {"login": "ada", "password": "a long pass phrase"},
    "MailTextBody": {"language": "en", "kind": "confirmed", "opening": "{usual} The door code is 4711."},
    "MembersBody": {"add": [_BOOKING]},
    "MoveSeriesBody": {"seat_id": "A2", "time": "11:00"},
    "MoveBody": {"seat_id": "A2", "starts_at": "2026-12-01T12:00:00+03:00"},
    "NewSeatBody": {"id": "N1", "label": "Nook", "zone": "attic", "attributes": ["quiet"], "x": 3, "y": 4},
    "NewSpaceBody": {
        "id": "neva",
        "name": "Neva",
        "timezone": "Europe/Moscow",
        "opens": "10:00",
        "closes": "24:00",
        "slot_minutes": 60,
        "seats": [{"id": "W1", "label": "W1 by the window"}],
    },
    "NotificationsBody": {
        "address": "ada@example.com",
        "language": "en",
        "kinds": ["cancelled", "promoted"],
        "remind_minutes": 60,
    },
    "PictureBody": {"content": _PIXEL, "units": 16},
    "ReasonBody": {"reason": "I stay at home"},
    "RefreshBody": {"refresh_token": f"{_BOOKING}.0.HxUuNyXo7cWpA1qgTfEd2Kb9RsLmZv5J"},
    "RegisterBody": {"login": "ada", "password": "a long pass phrase"},
    "NoteBody": {"note": "comes at noon", "subject": "Interview"},
    "ReplaceBody": {"incarnation": "0123456789abcdef0123456789abcdef"},
    "RestBody": {"from_booking_id": _BOOKING, "reason": "The project is over"},
    "SeatChangeBody": {"label": "By the window", "attributes": ["window", "monitor"]},
    "SeriesBody": {
        "space_id": "hq",
        "seat_id": "A1",
        "date": "2026-12-01",
        "time": "10:00",
        "rrule": "FREQ=WEEKLY;BYDAY=TU,TH;COUNT=10",
        "mode": "all",
    },
    "SettingsBody": {"backups": {"every_minutes": 360, "keep": 28, "folder": "/var/backups/deskraft"}},
    "SpaceChangeBody": {"name": "Headquarters", "policy": {"horizon_days": 90, "live_bookings": 5}},
    "TokenBody": {"name": "Lights", "scopes": ["bookings:read"], "expires_in_days": 90},
    "RotateKeyBody": {"algorithm": "EdDSA", "max_age_days": 90},
    "DeviceBody": {
        "endpoint": "https://push.example/send/c1KrmpTuRm",
        "p256dh": "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
        "auth": "BTBZMqHH6r4Tts7J_aSIgg",
    },
    "VisibilityBody": {"shown_to": "groups"},
    "TransferBody": {"to": "n2"},
    "UpgradeBody": {"held": True},
    "NewWebhookBody": {
        "url": "https://hooks.example.org/deskraft",
        "description": "Lights on the second floor",
        "types": ["deskraft.booking.confirmed", "deskraft.booking.cancelled"],
    },
    "StaffBody": {"staff_of": ["hq"]},
    "RotateBody": {"overlap_hours": 24},
    "WebhookChangeBody": {"state": "paused"},
}
"""By the name of the body's type."""
