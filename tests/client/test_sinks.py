"""Tests of the requests, output and exit codes of `deskraft sink`, and of `Client.sinks`."""

import json
from typing import Any

import pytest

from deskraft.client._sync_client import Client
from tests.client.fake import FakeNode, no_content, ok, problem, tokens
from tests.client.support.samples import SINK, dead_letter
from tests.client.support.shell import Shell

SINKS = "/api/v1/admin/sinks"
MAIL = f"{SINKS}/mail"
HOOK_ID = "019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d"
HEALTHY: dict[str, Any] = SINK | {
    "id": HOOK_ID,
    "kind": "webhook",
    "held": 0,
    "dead_letters": 0,
    "troubled_since": None,
    "why": "",
    "next_attempt_at": None,
    "url": "https://example.org/hook",
}


def test_event_destinations_are_listed_and_shown(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {SINKS}", ok({"items": [SINK, HEALTHY]}), ok({"items": [SINK]}), ok({"items": []}))
    head, mail, hook, account_status = deskraft("sink", "list").stdout.splitlines()
    assert head.split() == ["Sink", "Kind", "State", "Behind", "Held", "Dead"]
    assert mail.split() == ["mail", "mail", "active", "3", "1", "2"]
    assert account_status == "mail: failing since 2026-11-22 12:00 UTC; no connection"
    assert hook.split() == [HOOK_ID, "webhook", "active", "3", "0", "0"]
    assert json.loads(deskraft("sink", "list", "--json").stdout)["items"][0]["why"] == "no connection"
    assert deskraft("sink", "list").stdout.startswith("No sinks.")
    node.on(f"GET {MAIL}", ok(SINK))
    output = deskraft("sink", "show", "mail").stdout
    assert "held back 1, next attempt 2026-11-22 12:00 UTC" in output
    assert "dead letters 2: deskraft sink letters mail" in output
    node.on(f"GET {SINKS}/{HOOK_ID}", ok(HEALTHY))
    output = deskraft("sink", "show", HOOK_ID).stdout
    assert "to https://example.org/hook" in output
    assert "dead letters" not in output
    # A sink's id must not be truncated, even in a narrow terminal.
    node.on(f"GET {SINKS}", ok({"items": [HEALTHY]}))
    narrow = deskraft("sink", "list", COLUMNS="60").stdout
    assert HOOK_ID in narrow
    assert max(map(len, narrow.splitlines())) <= 60


def test_event_destination_is_paused_resumed_and_removed(deskraft: Shell, node: FakeNode) -> None:
    for act, state in (("pause", "paused"), ("resume", "active")):
        node.on(f"POST {MAIL}/{act}", ok(SINK | {"state": state}))
        assert deskraft("sink", act, "mail").stdout.startswith(f"mail  {state}  since")
    node.on(f"DELETE {MAIL}", no_content)
    # Without --yes and without input, the confirmation prompt aborts.
    assert deskraft("sink", "remove", "mail").exit_code == 1
    assert not node.asked(f"DELETE {MAIL}")
    assert deskraft("sink", "remove", "mail", "--yes").stdout == "Removed mail.\n"
    assert json.loads(deskraft("sink", "remove", "mail", "--yes", "--json").stdout) == {"removed": "mail"}


def test_dead_letters_are_shown(deskraft: Shell, node: FakeNode) -> None:
    first, last = ok({"items": [dead_letter("11.0")], "next": "11.0"}), ok({"items": [dead_letter("12.1")]})
    node.on(f"GET {MAIL}/dead-letters", first, last, first, last, first, last, ok({"items": []}))
    result = deskraft("sink", "letters", "mail")
    rows = [line.split() for line in result.stdout.splitlines()]
    assert [row[0] for row in rows] == ["Event", "11.0", "12.1"]
    assert rows[1][3:] == ["12", "booking.confirmed", "bookings/b1", "answered", "500"]
    assert result.stderr == "Try them again: deskraft sink replay mail --all\n"
    assert [seen.query.get("cursor") for seen in node.asked(f"GET {MAIL}/dead-letters")] == [None, "11.0"]
    found = json.loads(deskraft("sink", "letters", "mail", "--json").stdout)
    assert [each["event"]["subject"] for each in found["items"]] == ["bookings/b1"] * 2
    assert "There are more" in deskraft("sink", "letters", "mail", "--limit", "1").stderr
    assert deskraft("sink", "letters", "mail").stdout == "No dead letters of mail.\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("act", "sure", "text"), [("replay", (), "Retried"), ("drop", ("--yes",), "Deleted")]
)
def test_dead_letters_are_selected_by_id_or_all(
    deskraft: Shell, node: FakeNode, act: str, sure: tuple[str, ...], text: str
) -> None:
    path = f"POST {MAIL}/dead-letters/{act}"
    node.on(path, ok({"count": 1}), ok({"count": 2}), ok({"count": 1}), ok({"count": 0}))
    command = ("sink", act, "mail", *sure)
    assert deskraft(*command, "11.0", "11.0").stdout == f"{text}: 1.\n"
    assert node.asked(path)[-1].body == {"ids": ["11.0"]}
    assert deskraft(*command, "--all").stdout == f"{text}: 2.\n"
    assert node.asked(path)[-1].body == {}
    result = deskraft(*command, "11.0", "12.1")
    assert (result.exit_code, result.stdout) == (0, f"{text}: 1 of 2.\n")
    assert "deskraft sink letters mail" in result.stderr
    assert deskraft(*command, "11.0").exit_code == 1
    asked = len(node.asked(path))
    many = tuple(f"{number}.0" for number in range(201))
    for wrong in ((), ("--all", "11.0"), ("nonsense",), many):
        assert deskraft(*command, *wrong).exit_code == 2
    assert len(node.asked(path)) == asked


def test_dropping_dead_letters_requires_confirmation(deskraft: Shell, node: FakeNode) -> None:
    path = f"POST {MAIL}/dead-letters/drop"
    node.on(path, ok({"count": 2}))
    # Without --yes and without input, the confirmation prompt aborts.
    result = deskraft("sink", "drop", "mail", "--all")
    assert (result.exit_code, node.asked(path)) == (1, [])
    assert "Permanently delete all dead letters of mail?" in result.stderr
    result = deskraft("sink", "drop", "mail", "--all", "--yes", "--json")
    assert json.loads(result.stdout) == {"sink": "mail", "dropped": 2}


def test_errors_of_event_destination_commands_suggest_what_to_do_next(
    deskraft: Shell, node: FakeNode
) -> None:
    node.on(f"GET {SINKS}/post", problem(404, "sink-not-found"))
    result = deskraft("sink", "show", "post")
    assert result.exit_code == 1
    assert "deskraft sink list" in result.stderr
    node.on(f"GET {SINKS}", problem(403, "forbidden"))
    assert "Log in as an administrator" in deskraft("sink", "list").stderr


def test_empty_dead_letter_selection_sends_no_request(node: FakeNode) -> None:
    """An empty list must not be treated as "all". The client returns 0 itself, because a node would reject the empty list."""
    node.on("POST /api/v1/auth/login", tokens("one"))
    with Client(node.url) as client:
        client.login("admin", "a long pass phrase")
        assert client.sinks.drop("mail", []) == client.sinks.replay("mail", ()) == 0
    assert not [seen for seen in node.seen if "dead-letters" in seen.path]
