"""Tests of the requests, output and exit codes of `deskraft webhook`."""

import json

import pytest

from tests.client.fake import FakeNode, no_content, ok, problem
from tests.client.support.samples import AT, HOOK, HOOK_SECRET, HOOKS
from tests.client.support.shell import Shell


def test_webhook_add_prints_secret_on_its_own_line(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"POST {HOOKS}", ok({**HOOK, "secret": HOOK_SECRET}, status=201))
    result = deskraft("webhook", "add", HOOK["url"], "--type", "deskraft.booking", "--space", "hq")
    assert (result.exit_code, result.stdout) == (0, f"Added w-1.\n{HOOK_SECRET}\n"), result.output
    (asked,) = node.asked(f"POST {HOOKS}")
    assert asked.body == {
        "url": HOOK["url"],
        "description": "",
        "types": ["deskraft.booking"],
        "space_ids": ["hq"],
    }
    node.on(f"POST {HOOKS}", problem(422, "invalid-body"))
    assert deskraft("webhook", "add", "http://127.0.0.1/").exit_code == 1


def test_webhooks_are_listed_and_shown(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HOOKS}", ok({"items": [HOOK], "next": None}), ok({"items": [], "next": None}))
    output = deskraft("webhook", "list").stdout
    assert output.startswith(
        "w-1  active  https://example.org/hook  delivered 7, dead letters 2, failing since"
    )
    assert output.endswith(": answered 503\n")
    assert deskraft("webhook", "list").stdout == "No webhooks.\n"
    node.on(f"GET {HOOKS}/w-1", ok({**HOOK, "old_secret_until": AT}))
    assert "the old secret works until 2026-11-22 12:00 UTC" in deskraft("webhook", "show", "w-1").stdout
    assert json.loads(deskraft("webhook", "show", "w-1", "--json").stdout)["told_through"] == "12.0"


@pytest.mark.slow
def test_webhook_is_changed_paused_resumed_and_removed(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"PATCH {HOOKS}/w-1", ok(HOOK))
    node.on(f"DELETE {HOOKS}/w-1", no_content)
    for words, body in (
        (("change", "w-1", "--url", "https://example.org/2"), {"url": "https://example.org/2"}),
        (("change", "w-1", "--all-types", "--space", "hq"), {"types": [], "space_ids": ["hq"]}),
        (("pause", "w-1"), {"state": "paused"}),
        (("resume", "w-1"), {"state": "active"}),
    ):
        assert deskraft("webhook", *words).exit_code == 0
        assert node.asked(f"PATCH {HOOKS}/w-1")[-1].body == body
    assert deskraft("webhook", "change", "w-1", "--all-types", "--type", "deskraft.booking").exit_code == 2
    assert deskraft("webhook", "remove", "w-1", "--yes").stdout == "Removed w-1.\n"
    # Without --yes and without input, the confirmation prompt aborts.
    assert deskraft("webhook", "remove", "w-1").exit_code == 1


def test_webhook_secret_is_rotated_with_overlap(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"POST {HOOKS}/w-1/rotate", ok({**HOOK, "secret": HOOK_SECRET}))
    assert deskraft("webhook", "rotate", "w-1", "--overlap-hours", "2").stdout.endswith(f"{HOOK_SECRET}\n")
    assert node.asked(f"POST {HOOKS}/w-1/rotate")[0].body == {"overlap_hours": 2}
    assert deskraft("webhook", "rotate", "w-1", "--overlap-hours", "169").exit_code == 2


def test_webhook_test_exit_code_reflects_delivery(deskraft: Shell, node: FakeNode) -> None:
    taken = {"delivered": True, "status": 204, "why": None, "duration_ms": 12}
    node.on(
        f"POST {HOOKS}/w-1/test",
        ok(taken),
        ok({**taken, "delivered": False, "status": None, "why": "no one"}),
    )
    result = deskraft("webhook", "test", "w-1")
    assert (result.exit_code, result.stdout) == (0, "Delivered: answered 204 in 12 ms.\n")
    result = deskraft("webhook", "test", "w-1")
    assert (result.exit_code, result.stderr) == (1, "Not delivered: no one\n")
