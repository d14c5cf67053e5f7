"""From version 4 on, expired rows are deleted in steps, and commands run meanwhile as if the rows were gone."""

import pytest

from deskraft.statemachine.accounts.login_throttle.model import CountLogIns
from deskraft.statemachine.accounts.password_recovery.model import AskReset, FinishReset
from deskraft.statemachine.accounts.registration.model import RegisterUser, WithdrawInvitation
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession
from deskraft.statemachine.accounts.sso.model import ProviderLogOut
from deskraft.statemachine.accounts.tokens.model import MakeToken, RevokeToken
from deskraft.statemachine.accounts.users.model import EndSessions
from deskraft.statemachine.delivery.notifications.model import SetNotifications
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.state import restore
from deskraft.statemachine.store import tables
from scripts.tools.benchmarks.worst import accounts
from scripts.tools.benchmarks.worst.office import ADMIN, EMPTY_DAY, REGULAR, cell, secret_hash
from scripts.tools.model.builders import DAY_MS
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.large_offices import STEP, expired_office, row_counts, take_small_steps


def finish(office):
    while office.state.due_ms is not None and office.state.due_ms <= office.now_ms:
        office.batch()


@pytest.mark.parametrize("slow_table", ["invitations", "resets", "failures", "flows", "codes", "declined"])
def test_expired_rows_of_each_table_are_deleted_in_batches_until_none_remain(monkeypatch, slow_table):
    monkeypatch.setattr(tables, "EXPIRED_ROWS_PER_ENTRY", STEP)
    office = expired_office()
    state = office.state
    rows = {
        "invitations": (state.registration.invitations, state.registration.drop),
        "resets": (state.accounts.resets, state.accounts.drop_reset),
        "failures": (state.accounts.login_failures, state.accounts.drop_login_failures),
        "flows": (state.sso.used, state.sso.used.pop),
        "codes": (state.notifications.codes_asked, state.notifications.codes_asked.pop),
        "declined": (state.notifications.declined, state.notifications.declined.pop),
    }
    for name, (table, drop) in rows.items():
        for key in list(table)[3 * STEP if name == slow_table else 0 :]:
            drop(key)
    office.batch()
    assert row_counts(state)[slow_table] == 2 * STEP
    assert differences(state) == []
    restored = restore(state.freeze().chunks())
    for left in (STEP, 0):
        assert state.due_ms == restored.due_ms == office.now_ms
        office.batch()
        restored.apply(state.index, encode_batch(office.now_ms, []))
        assert row_counts(state)[slow_table] == left
        assert restored.checksum() == state.checksum()


LAST = "p9"  # This user's rows are deleted late, whether ordered by id or by creation.
NEW_HASH = secret_hash("new")
CASES = {
    "session": (CloseSession(), LAST, "unauthenticated"),
    "refresh": (RotateSession(f"s-{LAST}", 0, DAY_MS), ADMIN, "unauthenticated"),
    "log-in at the limit": (OpenSession("new", REGULAR, f"hash-{REGULAR}", "", DAY_MS), ADMIN, "ok"),
    "log-out everywhere": (EndSessions(""), REGULAR, "ok"),
    "log-out by the provider": (ProviderLogOut(accounts.PROVIDER.id, "", LAST, "token"), ADMIN, "ok"),
    "token at the limit": (MakeToken("new", "New", NEW_HASH, ("read",), DAY_MS), REGULAR, "ok"),
    "token": (RevokeToken("last"), REGULAR, "token-not-found"),
    "invitation": (
        RegisterUser("new", "new", "new", "hash", invitation=secret_hash("i9")),
        ADMIN,
        "invitation-ended",
    ),
    "withdrawal": (WithdrawInvitation("i9"), ADMIN, "invitation-not-found"),
    "reset link": (FinishReset(secret_hash(LAST), "new"), ADMIN, "reset-ended"),
    "throttle key": (CountLogIns((("a19", 1),)), ADMIN, "ok"),
    "count of mails": (AskReset("new", NEW_HASH, REGULAR, "network150"), ADMIN, "ok"),
    "unrelated": (SetNotifications(f"{REGULAR}@example.com", "ru", (), 0), REGULAR, "ok"),
}


@pytest.mark.parametrize(("command", "user_id", "code"), CASES.values(), ids=CASES)
def test_command_ignores_expired_rows_that_await_deletion(monkeypatch, command, user_id, code):
    def run():
        office = expired_office()
        (outcome,) = office.batch(office.envelope_of(command, user_id))
        events, is_pending = office.applied.events, office.state.has_expired_rows()
        finish(office)
        state = office.state
        rows = (
            state.accounts.sessions,
            state.accounts.tokens,
            state.accounts.login_failures,
            state.notifications.codes_asked,
        )
        return is_pending, outcome, events, rows

    is_pending, *at_once = run()
    assert (is_pending, at_once[0].code) == (False, code)
    take_small_steps(monkeypatch)
    assert run() == (True, *at_once)


def test_an_expired_token_runs_no_command(monkeypatch):
    take_small_steps(monkeypatch)
    office = expired_office()
    want = office.want("new", 0, cell(EMPTY_DAY))
    assert office.do(want, scope=REGULAR, session="last").code == "unauthenticated"
    assert "last" in office.state.accounts.tokens
