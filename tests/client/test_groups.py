"""Tests of the requests and output of `deskraft group`, `deskraft space zone` and the commands that set limits."""

import json

import pytest

from deskraft.client.admin.admin_spaces import policy_body
from deskraft.client.models import Override, Policy
from tests.client.fake import FakeNode, ok, problem
from tests.client.support.samples import ANN, HQ, MANAGED, SPACE, USERS, space_change
from tests.client.support.shell import Shell, stdout_of

ALL = "/api/v1/admin/groups"
INITIAL_MEMBERS = {"id": "founders", "name": "Founders", "count": 1}
ATTIC = {
    "zone": "attic",
    "groups": [{"id": "founders", "name": "Founders"}],
    "release_minutes": 60,
    "hidden": True,
}


def test_groups_are_listed_shown_created_renamed_and_removed(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {ALL}", ok({"items": [INITIAL_MEMBERS]}))
    assert stdout_of(deskraft("group", "list")).splitlines()[1].split() == ["founders", "Founders", "1"]
    members = {
        "id": "founders",
        "name": "Founders",
        "members": [{"id": "u-1", "login": "annie", "display_name": None}],
    }
    node.on(f"GET {ALL}/founders", ok(members))
    assert "annie" in stdout_of(deskraft("group", "show", "founders"))
    assert json.loads(stdout_of(deskraft("group", "show", "founders", "--json"))) == members
    node.on(f"POST {ALL}", ok(INITIAL_MEMBERS, 201))
    assert stdout_of(deskraft("group", "create", "founders", "Founders")) == "Created the group Founders.\n"
    node.on(f"PATCH {ALL}/founders", ok({}))
    stdout_of(deskraft("group", "rename", "founders", "Founders of 2019"))
    assert node.asked(f"PATCH {ALL}/founders")[-1].body == {"name": "Founders of 2019"}
    node.on(f"DELETE {ALL}/founders", problem(409, "group-in-use"))
    refused = deskraft("group", "remove", "founders")
    assert (refused.exit_code, "deskraft space zone" in refused.stderr) == (1, True)


def test_group_members_are_added_and_dropped(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    node.on(f"POST {ALL}/founders/members", ok({}))
    assert stdout_of(deskraft("group", "add", "founders", "annie")) == "annie: now in founders.\n"
    assert stdout_of(deskraft("group", "drop", "founders", "annie")) == "annie: no longer in founders.\n"
    assert [each.body for each in node.asked(f"POST {ALL}/founders/members")] == [
        {"add": ["u-1"], "remove": []},
        {"add": [], "remove": ["u-1"]},
    ]


@pytest.mark.slow
def test_zone_is_reserved_for_group_and_reopened(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok({**MANAGED, "space": {**SPACE, "zone_rules": [ATTIC]}}))
    node.on(f"PATCH {HQ}", ok(space_change()))
    shown = stdout_of(deskraft("space", "show", "hq"))
    assert "Zone attic: for Founders, for all users 60 min before, hidden" in shown
    stdout_of(deskraft("space", "zone", "hq", "hall", "--group", "founders", "--release-minutes", "1440"))
    stdout_of(deskraft("space", "zone", "hq", "attic", "--everybody"))
    attic = {**ATTIC, "groups": ["founders"]}
    hall = {"zone": "hall", "groups": ["founders"], "release_minutes": 1440, "hidden": False}
    assert [each.body["zone_rules"] for each in node.asked(f"PATCH {HQ}")] == [[attic, hall], []]
    assert node.asked(f"PATCH {HQ}")[0].headers["if-match"] == '"7.0"'
    assert deskraft("space", "zone", "hq", "attic").exit_code == 2
    node.on(f"PATCH {HQ}", problem(422, "unknown-group"))
    assert "deskraft group list" in deskraft("space", "zone", "hq", "attic", "--group", "none").stderr


def test_zone_keeps_the_options_that_were_not_given(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok({**MANAGED, "space": {**SPACE, "zone_rules": [ATTIC]}}))
    node.on(f"PATCH {HQ}", ok(space_change()))
    assert "attic in hq is for founders" in stdout_of(
        deskraft("space", "zone", "hq", "Attic", "--approval-minutes", "5")
    )
    stdout_of(deskraft("space", "zone", "hq", "attic", "--visible"))
    attic = {**ATTIC, "groups": ["founders"]}
    sent = [each.body["zone_rules"] for each in node.asked(f"PATCH {HQ}")]
    assert sent == [[attic | {"approval_minutes": 5}], [attic | {"hidden": False}]]


def test_zone_gets_rules_although_an_older_rule_has_another_spelling(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok({**MANAGED, "space": {**SPACE, "zones": ["Attic"], "zone_rules": [ATTIC]}}))
    node.on(f"PATCH {HQ}", ok(space_change()))
    stdout_of(deskraft("space", "zone", "hq", "Attic", "--group", "founders"))
    assert [rule["zone"] for rule in node.asked(f"PATCH {HQ}")[0].body["zone_rules"]] == ["attic", "Attic"]


def test_retention_period_is_set_per_space_not_per_group(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok(MANAGED))
    node.on(f"PATCH {HQ}", ok(space_change()))
    for months in (24, 0):
        stdout_of(deskraft("space", "policy", "hq", "--keep-history-months", str(months)))
        assert node.asked(f"PATCH {HQ}")[-1].body["keep_history_months"] == months
    assert (
        deskraft("space", "policy", "hq", "--group", "founders", "--keep-history-months", "1").exit_code == 2
    )


def test_changed_group_policy_keeps_its_precedence(deskraft: Shell, node: FakeNode) -> None:
    """A member of several groups gets the policy that the space lists first."""
    stored = [{"group": {"id": name, "name": name}, "policy": {"gap_minutes": 5}} for name in ("a", "b")]
    node.on(f"GET {HQ}", ok(MANAGED | {"space": MANAGED["space"] | {"group_policies": stored}}))
    node.on(f"PATCH {HQ}", ok(space_change()))
    for group, order in (("a", ["a", "b"]), ("c", ["a", "b", "c"])):
        stdout_of(deskraft("space", "policy", "hq", "--group", group, "--gap-minutes", "9"))
        sent = node.asked(f"PATCH {HQ}")[-1].body["group_policies"]
        assert [entry["group"] for entry in sent] == order
        assert sent[order.index(group)]["policy"] == {"gap_minutes": 9}


@pytest.mark.slow
def test_group_and_user_limits_are_set_and_cleared(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok(MANAGED))
    node.on(f"PATCH {HQ}", ok(space_change()))
    stdout_of(deskraft("space", "policy", "hq", "--group", "founders", "--weekly-minutes", "2400"))
    wanted = [{"group": "founders", "policy": {"weekly_minutes": 2400}}]
    assert node.asked(f"PATCH {HQ}")[-1].body["group_policies"] == wanted
    stdout_of(deskraft("space", "policy", "hq", "--group", "founders", "--as-others"))
    assert node.asked(f"PATCH {HQ}")[-1].body["group_policies"] == []
    assert deskraft("space", "policy", "hq", "--as-others").exit_code == 2

    barred = {"starts_at": "2026-12-01T00:00:00Z", "ends_at": "2026-12-15T00:00:00Z"}
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    result = [{"space_id": "loft", "policy": SPACE["policy"] | {"horizon_days": None, "gap_minutes": 60}}]
    node.on(f"GET {USERS}/u-1", ok(ANN | {"limits": {"policies": result, "barred": barred}}))
    node.on(f"POST {USERS}/u-1/limits", ok({}))
    assert "gap minutes 60, all other limits off in loft, no seat until 2026-12-15" in stdout_of(
        deskraft("user", "show", "annie")
    )
    stdout_of(deskraft("user", "limit", "annie", "hq", "--weekly-minutes", "2400"))
    stdout_of(
        deskraft(
            "user", "limit", "annie", "loft", "--no-passes", "--gap-minutes", "0", "--inherit", "horizon-days"
        )
    )
    stdout_of(deskraft("user", "limit", "annie", "loft", "--as-others"))
    stdout_of(deskraft("user", "bar", "annie", "--lift"))
    stdout_of(
        deskraft(
            "user", "bar", "annie", "--from", "2026-12-01T00:00+03:00", "--until", "2026-12-15T00:00+03:00"
        )
    )
    sent = [each.body for each in node.asked(f"POST {USERS}/u-1/limits")]
    hq = {"space_id": "hq", "policy": {"weekly_minutes": 2400}}
    flat_rate = {"passes_required": False, "gap_minutes": 0, "horizon_days": None}
    assert sent == [
        {"policies": [{"space_id": "loft", "policy": {}}, hq]},
        {"policies": [{"space_id": "loft", "policy": flat_rate}]},
        {"policies": []},
        {"barred": None},
        {"barred": {"starts_at": "2026-12-01T00:00:00+03:00", "ends_at": "2026-12-15T00:00:00+03:00"}},
    ]
    for wrong in (("--from", "2026-12-01T00:00+03:00"), ("--from", "tomorrow", "--until", "later")):
        assert deskraft("user", "bar", "annie", *wrong).exit_code == 2
    assert deskraft("user", "limit", "annie", "hq").exit_code == 2
    assert (
        deskraft("user", "limit", "annie", "hq", "--gap-minutes", "5", "--inherit", "gap-minutes").exit_code
        == 2
    )
    assert deskraft("space", "policy", "hq", "--inherit", "gap-minutes").exit_code == 2


@pytest.mark.slow
def test_cli_warns_when_change_lets_users_book_without_prepaid_passes(
    deskraft: Shell, node: FakeNode
) -> None:
    warnings = {
        "warnings": [{"code": "books-without-passes", "detail": "annie pays nothing.", "space_id": "hq"}]
    }
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    node.on(f"GET {USERS}/u-1", ok(ANN))
    node.on(f"POST {USERS}/u-1/limits", ok(warnings))
    node.on(f"POST {ALL}/founders/members", ok(warnings))
    node.on(f"PATCH {HQ}", ok(space_change() | warnings))
    for line in (
        ("user", "limit", "annie", "hq", "--horizon-days", "60"),
        ("group", "add", "founders", "annie"),
        ("space", "policy", "hq", "--passes-required"),
    ):
        assert "Warning: annie pays nothing." in deskraft(*line).stderr
        assert json.loads(deskraft(*line, "--json").stdout)["warnings"][0]["code"] == "books-without-passes"


LATER = {"later_minutes": 90, "later_switch": False}
LATER_POLICY = SPACE["policy"] | {"horizon_days": None, "later_unset": None} | LATER


def test_limits_of_later_release_survive_change_of_user(deskraft, node):
    entry = {"space_id": "hq", "policy": LATER_POLICY} | LATER
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    node.on(f"GET {USERS}/u-1", ok(ANN | {"limits": {"policies": [entry], "barred": None} | LATER}))
    node.on(f"POST {USERS}/u-1/limits", ok({}))
    stdout_of(deskraft("user", "limit", "annie", "hq", "--gap-minutes", "5"))
    assert node.asked(f"POST {USERS}/u-1/limits")[0].body == {
        "policies": [entry | {"policy": {"gap_minutes": 5}}]
    }


@pytest.mark.parametrize("name", ["attic", "other"])
def test_rules_of_later_release_survive_change_of_same_or_other_entry(deskraft, node, name):
    stored = {
        "group_policies": [{"group": {"id": "attic", "name": "A"}, "policy": LATER_POLICY} | LATER],
        "zone_rules": [ATTIC | LATER],
        "seat_fields": [{"id": "attic", "name": "A", "kind": "flag", "unit": None, "options": []} | LATER],
    }
    node.on(f"GET {HQ}", ok(MANAGED | {"space": SPACE | stored}))
    node.on(f"PATCH {HQ}", ok(space_change()))
    stdout_of(deskraft("space", "policy", "hq", "--group", name, "--gap-minutes", "5"))
    stdout_of(deskraft("space", "zone", "hq", name, "--passes-required"))
    stdout_of(deskraft("space", "field", "hq", name, "--name", "B"))
    entries = [seen.body[key][0] for key, seen in zip(stored, node.asked(f"PATCH {HQ}"), strict=True)]
    assert all(LATER.items() <= entry.items() for entry in entries)
    assert entries[0]["policy"] == ({"gap_minutes": 5} if name == "attic" else {})


def test_client_sets_only_the_limits_that_are_named():
    flat_rate = policy_body(Override.of(passes_required=False, horizon_days=0))
    assert {name: value for name, value in flat_rate.items() if value is not None} == {
        "passes_required": False,
        "horizon_days": 0,
        "inherited": {},
    }
    weekly = policy_body(Policy(None, None, None, None, False, None, weekly_minutes=600))
    assert {name for name, value in weekly.items() if value is not None} == {"weekly_minutes"}
