"""Generated codes are in base64url, so one in 64 starts with a hyphen. No command takes it for an option."""

import pytest

from tests.client.fake import ME, ok
from tests.client.support.shell import stdout_of

CODES = ["-hNgOBUy2AbRAPos", "--jsonBUy2AbRAPos"]
INVITED = {"login": "ada", "display_name": None, "email": None}


@pytest.mark.parametrize("code", CODES)
@pytest.mark.parametrize("command", ["invitation accept {} --json", "invitation accept --json -- {}"])
def test_invitation_is_accepted(shell, node, command, code):
    node.on("POST /api/v1/auth/invitation/check", ok(INVITED))
    node.on("POST /api/v1/auth/invitation/accept", ok(ME))
    assert stdout_of(shell(*command.format(code).split())).startswith("{")
    assert [seen.body["code"] for seen in node.asked("POST /api/v1/auth/invitation/accept")] == [code]


@pytest.mark.parametrize("code", CODES)
@pytest.mark.parametrize(
    ("command", "field"), [("forgot --code", "code"), ("register ada --invitation", "invitation")]
)
def test_option_takes_the_code_as_its_value(shell, node, command, field, code):
    shell(*command.split(), code, DESKRAFT_NEW_PASSWORD="another long pass phrase")
    assert [seen.body[field] for seen in node.seen if seen.method == "POST"] == [code]
