"""Tests of the requests and output of `deskraft mail-text` and of adding chat webhooks."""

from tests.client.fake import FakeNode, no_content, ok
from tests.client.support.samples import HOOK, HOOK_SECRET, HOOKS
from tests.client.support.shell import Shell

TEXTS = "/api/v1/admin/mail-texts"
OPENING = "{usual} The door code is 4711."
TEXT = {
    "language": "en", "kind": "confirmed", "subject": "", "opening": OPENING,
    "usual_subject": "Booked: {seat}", "usual_opening": "Your desk is booked.",
}  # fmt: skip


def test_email_templates_are_listed_set_restored_and_previewed(shell: Shell, node: FakeNode) -> None:
    shell("login", "admin")
    node.on(f"GET {TEXTS}", ok({"space_id": "hq", "items": [TEXT]}))
    listed = shell("mail-text", "list", "--space", "hq")
    assert "4711" in listed.stdout and "own" in listed.stdout
    assert node.asked(f"GET {TEXTS}")[0].query == {"space_id": "hq"}

    node.on(f"PUT {TEXTS}", no_content)
    assert shell("mail-text", "set", "en", "confirmed", "--opening", OPENING).stdout == "Saved.\n"
    assert shell("mail-text", "set", "en", "confirmed").stdout == "Restored the default text.\n"
    assert node.asked(f"PUT {TEXTS}")[0].body == {
        "language": "en",
        "kind": "confirmed",
        "subject": "",
        "opening": OPENING,
    }

    node.on(
        f"POST {TEXTS}/preview", ok({"subject": "Booked: A1", "text": "Your desk is booked.", "html": "<p>"})
    )
    preview = shell("mail-text", "preview", "en", "confirmed", "--space", "hq")
    assert preview.stdout.splitlines() == ["Booked: A1", "", "Your desk is booked."]
    assert node.asked(f"POST {TEXTS}/preview")[0].body["space_id"] == "hq"
    assert shell("mail-text", "set", "en", "wedding").exit_code == 2


def test_new_subject_keeps_the_stored_opening(shell: Shell, node: FakeNode) -> None:
    shell("login", "admin")
    node.on(f"GET {TEXTS}", ok({"space_id": None, "items": [TEXT]}))
    node.on(f"PUT {TEXTS}", no_content)
    shell("mail-text", "set", "en", "confirmed", "--subject", "Welcome")
    assert node.asked(f"PUT {TEXTS}")[0].body["opening"] == OPENING


def test_webhook_add_sends_chat_format_and_language(shell: Shell, node: FakeNode) -> None:
    shell("login", "admin")
    node.on(f"POST {HOOKS}", ok({**HOOK, "chat": "slack", "secret": HOOK_SECRET}, status=201))
    assert shell("webhook", "add", HOOK["url"], "--chat", "slack", "--language", "ru").exit_code == 0
    body = node.asked(f"POST {HOOKS}")[0].body
    assert (body["chat"], body["language"]) == ("slack", "ru")
