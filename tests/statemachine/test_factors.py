"""Tests of second-factor rules that depend on log order, such as concurrent commands."""

from collections.abc import Iterator

import pytest

from deskraft.statemachine.accounts.factors.model import (
    AddFactor,
    CodesThrottled,
    Factor,
    KeepFactor,
    Passkey,
    PasskeyLogIn,
    RemoveFactor,
    RenewRecoveryCodes,
    RequireFactors,
    ResetFactors,
    StepUp,
)
from deskraft.statemachine.accounts.sessions.model import FactorProof, OpenSession
from deskraft.statemachine.limits import (
    FIRST_CODE_DELAY_MS,
    FREE_WRONG_CODES,
    MAX_FACTORS_PER_USER,
    RECOVERY_CODES,
    STEP_UP_MS,
)
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import MONTH_MS, World
from scripts.tools.model.snapshot_roundtrip import differences

HASHES = tuple(bytes([each]) for each in range(RECOVERY_CODES))
CODE, PASSKEY, RECOVERY = (
    FactorProof("totp", "app", 7),
    FactorProof("passkey", "key", 1),
    FactorProof("recovery-code", code_hash=HASHES[0]),
)


def app(factor_id: str = "app") -> AddFactor:
    return AddFactor(Factor(factor_id, "Phone", b"seed", None), HASHES)


@pytest.fixture
def world() -> Iterator[World]:
    world = World()
    world.state.version = VERSION
    assert world.do(app(), session="s-ann").ok
    assert world.do(
        AddFactor(Factor("key", "Key", b"", Passkey(b"id", b"key", 0)), HASHES), session="s-ann"
    ).ok
    yield world
    assert differences(world.state) == []


def log_ins(world: World, *proofs: FactorProof | None) -> list[str]:
    envelopes = [
        world.envelope(OpenSession(f"s{world.requests}", "ann", "hash-ann", "", MONTH_MS, (), each))
        for each in proofs
    ]
    return [each.code for each in world.batch(*envelopes)]


@pytest.mark.parametrize("proof", [CODE, PASSKEY, RECOVERY], ids=lambda each: each.method)
def test_second_factor_submitted_through_two_nodes_is_accepted_only_once(
    world: World, proof: FactorProof
) -> None:
    assert log_ins(world, None, proof, proof) == ["factor-needed", "ok", "wrong-factor"]


def test_burst_of_wrong_codes_is_throttled_without_lockout(world: World) -> None:
    wrong = FactorProof("totp")
    assert (
        log_ins(world, *[wrong] * FREE_WRONG_CODES, wrong, CODE)
        == ["wrong-factor"] * FREE_WRONG_CODES + ["too-many-attempts"] * 2
    )
    assert CodesThrottled("ann", world.now_ms) in [event for _, event in world.applied.events]
    world.now_ms += FIRST_CODE_DELAY_MS
    assert log_ins(world, wrong) == ["wrong-factor"]
    world.now_ms += FIRST_CODE_DELAY_MS
    assert log_ins(world, CODE, RECOVERY, CODE) == ["too-many-attempts", "ok", "ok"]


def test_only_passkey_allows_passwordless_login(world: World) -> None:
    assert [
        world.do(PasskeyLogIn("s", "ann", MONTH_MS, each)).ok for each in (None, CODE, RECOVERY, PASSKEY)
    ] == [False, False, False, True]
    assert not world.do(PasskeyLogIn("t", "bob", MONTH_MS, PASSKEY)).ok


def test_reauthentication_applies_only_to_session_that_performed_it(world: World) -> None:
    world.now_ms += STEP_UP_MS
    assert log_ins(world, PASSKEY) == ["ok"]
    changes = (app("other"), KeepFactor("key"), RemoveFactor("key"), RenewRecoveryCodes(HASHES))
    assert {world.do(each, session="s-ann").code for each in changes} == {"step-up-needed"}
    assert world.do(StepUp(CODE), session="s-ann").ok
    assert all(world.do(each, session="s-ann").ok for each in changes)


def test_factors_per_user_are_limited(world: World) -> None:
    assert world.do(app(), session="s-ann").code == "wrong-factor"
    codes = [world.do(app(str(each)), session="s-ann").code for each in range(MAX_FACTORS_PER_USER - 1)]
    assert codes[-2:] == ["ok", "too-many-factors"]


def test_only_admin_can_require_or_reset_factors(world: World) -> None:
    assert world.do(app(), session="s-root").ok
    for command in (ResetFactors("ann"), RequireFactors("everybody")):
        assert [world.do(command, session=each).code for each in ("s-bob", "s-root")] == ["forbidden", "ok"]
    assert world.do(ResetFactors("root"), session="s-root").code == "forbidden"
    assert [world.book(user=each).code for each in ("ann", "bob", "root")] == [
        "unauthenticated",
        "factor-setup-needed",
        "ok",
    ]
