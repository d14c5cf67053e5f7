"""Tests of the rules about staff lists that differ between rules versions."""

import pytest

from deskraft.statemachine.accounts.password_recovery.model import Advice, AskReset, FinishReset
from deskraft.statemachine.accounts.personal_invitations.model import InvitePeople, PersonalLink
from deskraft.statemachine.accounts.users.model import Listing, Role, SetBlocked, SetRole, SetStaff
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.imports.model import HeldRow, HeldRows, ImportPeople, NewPerson
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.limits import MAX_IMPORTED_UPDATES
from tests.statemachine.support.account_model import Life

OLD, NEW = "ada@corp.example", "lovelace@corp.example"
both_versions = pytest.mark.parametrize("version", [5, 6])


def with_ada(version: int) -> Life:
    """Return a cluster in which Ada was imported, and has confirmed her address."""
    life = Life(version)
    assert life.lists("ada", OLD).ok
    assert life.reset("ada").ok
    return life


def lists(life: Life, *, blocked: bool = False, groups: tuple[str, ...] = ()) -> str:
    person = NewPerson("ada", "ada", "ada", blocked=blocked, listing=Listing(address=OLD, groups=groups))
    return life.do(ImportPeople((person,))).code


@both_versions
def test_replaced_address_gets_no_link_from_rules_version_6(version: int) -> None:
    life = with_ada(version)
    assert life.world.do(AskReset("earlier", b"e" * 32, "ada", "")).ok
    assert life.lists("ada", NEW).ok
    assert life.world.do(FinishReset(b"e" * 32, "hash")).ok == (version == 5)
    assert life.reset("ada").ok == (version == 5)


@both_versions
def test_replaced_address_is_free_for_the_next_prover_from_rules_version_6(version: int) -> None:
    life = with_ada(version)
    assert life.lists("ada", NEW).ok
    assert life.do(SetNotifications(OLD, "en", (), 0)).ok
    assert life.do(ConfirmAddress(OLD)).code == ("ok" if version == 6 else "email-taken")
    assert life.world.state.notifications.imported_address("ada") == (NEW if version == 6 else OLD)


@pytest.mark.parametrize(("version", "address"), [(5, None), (6, NEW)])
def test_listed_address_replaces_one_that_another_user_proves_from_rules_version_6(
    version: int, address: str | None
) -> None:
    life = Life(version)
    assert life.do(
        ImportPeople((NewPerson("ann", "ann", "ann", address=OLD, listing=Listing(address=NEW)),))
    ).ok
    assert life.do(SetNotifications(NEW, "en", (), 0), "ann").ok
    assert life.do(SetNotifications(OLD, "en", (), 0)).ok
    assert life.do(ConfirmAddress(OLD)).ok
    assert (life.world.state.notifications.imported_address("ann") or None) == address


@both_versions
def test_going_back_to_a_replaced_address_needs_a_code_from_rules_version_6(version: int) -> None:
    life = with_ada(version)
    assert life.lists("ada", NEW).ok
    assert life.do(SetNotifications(OLD, "en", (), 0), "ada").ok
    assert life.world.state.notifications.settings["ada"].next_address == (OLD if version == 6 else "")


@both_versions
def test_row_without_the_listed_address_is_a_change_from_rules_version_6(version: int) -> None:
    assert with_ada(version).lists("ada", "").result.changed == (version == 6)


@pytest.mark.parametrize(("version", "address"), [(5, ""), (6, OLD)])
def test_returner_gets_an_address_back_from_rules_version_6(version: int, address: str) -> None:
    life = with_ada(version)
    assert lists(life, blocked=True) == "ok"
    assert life.lists("max", OLD).ok
    assert life.lists("max", NEW).ok
    assert life.lists("ada", OLD).ok
    assert life.world.state.notifications.imported_address("ada") == address


def test_row_takes_an_active_persons_address_only_if_it_says_so() -> None:
    life = with_ada(6)
    assert life.lists("bob", OLD).code == "import-refused"
    bob = NewPerson("bob", "bob", "bob", address=OLD, listing=Listing(address=OLD), address_from="ada")
    assert life.do(ImportPeople((bob,))).ok
    assert list(life.world.state.notifications.by_address[OLD]) == ["bob"]


@pytest.mark.parametrize(("version", "role", "is_staff"), [(5, "admin", False), (6, "user", True)])
def test_returner_is_staff_and_no_administrator_from_rules_version_6(
    version: int, role: str, is_staff: bool
) -> None:
    life = with_ada(version)
    state = life.world.state
    assert life.do(SetRole("ada", "admin")).ok
    assert life.do(SetStaff("ada", tuple(state.spaces.by_id)[:1])).ok
    assert [lists(life, blocked=True), lists(life)] == ["ok", "ok"]
    assert (state.accounts.users["ada"].role, bool(state.accounts.statuses["ada"].staff_of)) == (
        role,
        is_staff,
    )


@pytest.mark.parametrize(("version", "code"), [(5, "malformed"), (6, "ok")])
def test_listing_may_name_a_group_that_the_person_is_not_in_from_rules_version_6(
    version: int, code: str
) -> None:
    assert lists(with_ada(version), groups=("sales",)) == code


@pytest.mark.parametrize(
    ("version", "name", "code"), [(5, "", "malformed"), (6, "", "ok"), (6, "Renamed", "malformed")]
)
def test_only_visible_changes_count_as_updates_from_rules_version_6(
    version: int, name: str, code: str
) -> None:
    life, logins = Life(version), [f"user{number}" for number in range(MAX_IMPORTED_UPDATES + 1)]
    assert life.do(ImportPeople(tuple(NewPerson(login, login, login) for login in logins))).ok
    people = (
        NewPerson(login, login, login, display_name=name, listing=Listing(is_synced=True)) for login in logins
    )
    assert life.do(ImportPeople(tuple(people))).code == code


@pytest.mark.parametrize(("version", "code"), [(5, "ok"), (6, "malformed")])
def test_rows_without_a_listing_count_as_updates_from_rules_version_6(version: int, code: str) -> None:
    life, logins = Life(version), [f"user{number}" for number in range(MAX_IMPORTED_UPDATES + 1)]
    assert life.do(ImportPeople(tuple(NewPerson(login, login, login) for login in logins))).ok
    people = (NewPerson(f"new-{login}", login, login, address=f"{login}@corp.example") for login in logins)
    assert life.do(ImportPeople(tuple(people))).code == code


def test_invitation_for_members_only_skips_an_administrator() -> None:
    life = Life(6)
    assert life.lists("ada", OLD).ok
    assert life.do(SetRole("ada", "admin")).ok
    assert life.do(
        InvitePeople("batch", (PersonalLink("ada", b"s" * 32),), 1_000, False, "en", members_only=True)
    ).ok
    assert not life.world.state.registration.invitations


@pytest.mark.parametrize(("version", "name"), [(5, ""), (6, "Ada")])
def test_new_accounts_listing_has_its_name_from_rules_version_6(version: int, name: str) -> None:
    life = Life(version)
    assert life.do(ImportPeople((NewPerson("ada", "ada", "ada", display_name="Ada", listing=Listing()),))).ok
    assert listing_of(life.world.state, "ada").display_name == name


@pytest.mark.parametrize("role", ["user", "admin"])
def test_mailbox_that_a_list_forces_on_a_joined_account_does_not_open_it(role: Role) -> None:
    life = with_ada(6)
    state = life.world.state
    assert life.do(SetRole("ada", role)).ok
    assert life.lists("ada", NEW).ok
    bob = NewPerson("bob", "bob", "bob", address=OLD, listing=Listing(address=OLD), address_from="ada")
    assert life.do(ImportPeople((bob,))).ok
    assert state.notifications.imported_address("ada") == NEW
    assert life.reset("ada").code == "reset-ended"
    assert life.do(InvitePeople("batch", (PersonalLink("ada", b"s" * 32),), 1_000, True, "en")).ok
    assert "ada" not in state.registration.by_account
    assert life.register(NEW, "eve").code == "email-taken"
    assert life.sign_on(NEW, "eve", marked=True).code == "sso-approval-needed"
    assert "ada" not in state.sso.by_user


@pytest.mark.parametrize("version", [6, 7])
def test_unblocking_by_hand_is_listed_from_rules_version_7(version: int) -> None:
    life = with_ada(version)
    assert lists(life, blocked=True) == "ok"
    assert life.do(SetBlocked("ada", False)).ok
    assert listing_of(life.world.state, "ada").is_unblocked == (version == 7)


HELD = HeldRow("row", "question", 2, OLD, ("ada",), ("ada",))


def test_address_in_doubt_gets_advice_and_no_link() -> None:
    life = with_ada(7)
    assert life.do(ImportPeople((), held=HeldRows((HELD,)))).ok
    assert not life.reset("ada").ok
    for advice, sent in ((Advice(), Advice()), (Advice("row"), Advice("row")), (Advice("other"), None)):
        assert life.world.do(AskReset("advice", b"a" * 32, "ada", "", advice)).ok
        assert life.world.applied.events[0][1].advice == sent
    assert life.do(ImportPeople((), held=HeldRows(()))).ok
    assert life.reset("ada").ok


@pytest.mark.parametrize(
    "rows",
    [
        (HELD, HELD),
        (HeldRow("row", "question", 2, "no address"),),
        (HeldRow("row", "question", 2, "", ("nobody",)),),
    ],
)
def test_malformed_held_rows_are_refused(rows: tuple[HeldRow, ...]) -> None:
    assert with_ada(7).do(ImportPeople((), held=HeldRows(rows))).code == "malformed"
