"""Tests that the refusal of a `DESKRAFT_TOKEN` names the variable, because a log-in would not replace it."""

import pytest

from tests.client.fake import problem


@pytest.mark.parametrize(
    ("status", "code"), [(401, "unauthenticated"), (403, "forbidden"), (403, "not-in-scope")]
)
@pytest.mark.parametrize(
    ("command", "route"),
    [
        ("cluster backup -", "GET /api/v1/cluster/backup"),
        ("cluster transfer", "POST /api/v1/cluster/transfer"),
    ],
)
def test_refused_token_is_named_and_no_log_in_is_advised(shell, node, status, code, command, route):
    node.on(route, problem(status, code))
    result = shell(*command.split(), DESKRAFT_TOKEN="dk_ended")
    assert result.exit_code == 1
    assert "the token in DESKRAFT_TOKEN" in result.stderr
    assert "deskraft login" not in result.stderr
    assert "dk_ended" not in result.stderr
