"""Tests that when one account uses all it can of a shared limit, other accounts are still served.

`tests/docs/test_declared_shares.py` lists the limits.
"""

from contextlib import AbstractContextManager
from hashlib import sha256
from itertools import count

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.choices.model import Follow, ShowTo
from deskraft.statemachine.accounts.registration.model import (
    AskToRegister,
    RegistrationRule,
    SetRegistration,
)
from deskraft.statemachine.accounts.sso.model import Claims, ProviderLogIn
from deskraft.statemachine.accounts.sso_settings.model import PutProvider
from deskraft.statemachine.accounts.users.model import EraseAccount
from deskraft.statemachine.booking.approval.closure_replay import mark_closed
from deskraft.statemachine.booking.approval.model import OpenRequest
from deskraft.statemachine.booking.baskets.model import BookTogether
from deskraft.statemachine.booking.bookings.model import Alternative
from deskraft.statemachine.booking.decision import Request, decide
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.rooms.guest_limits import count_invitation
from deskraft.statemachine.booking.rooms.model import Invitations, Invitee, SetAttendees
from deskraft.statemachine.booking.series.model import BookSeries
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.delivery.address_consent.rules import check_can_mail
from deskraft.statemachine.delivery.notifications.model import SetNotifications
from deskraft.statemachine.delivery.sinks.model import MoveToDeadLetter
from deskraft.statemachine.limits import ARCHIVE_AFTER_MS
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, MONTH_MS, World
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.small_limits import limited
from tests.statemachine.support.accounts import CORP, SEALED, make_token
from tests.statemachine.support.bookings import join_waitlist
from tests.statemachine.support.meetings import ONLY_VERA, MeetingOffice
from tests.statemachine.support.outbox import HOOK, settle, sink_of
from tests.statemachine.support.passes import TEAM, world_with_passes
from tests.statemachine.support.spaces import change_group
from tests.statemachine.support.worlds import upgraded

BOTH_VERSIONS = pytest.mark.parametrize(("version", "fair"), [(3, False), (VERSION, True)])


def small(**sizes: int) -> AbstractContextManager[None]:
    return limited({f"deskraft.statemachine.limits.{name}": size for name, size in sizes.items()})


def guests(number: int, prefix: str = "guest") -> tuple[Invitee, ...]:
    return tuple(Invitee("", "Guest", f"{prefix}{at}@example.org") for at in range(number))


@pytest.mark.system
@pytest.mark.parametrize("cancel", [False, True], ids=["live", "cancelled"])
def test_organiser_can_use_only_half_of_invitees_meeting_limit(cancel: bool) -> None:
    office = MeetingOffice()
    codes = [office.series("eve", 60, ONLY_VERA, cancel=cancel).code for _ in range(17)]
    assert codes == ["ok"] * 16 + ["too-many-meetings"]
    assert office.fill("eve") == 40
    assert office.series("ann", 60, ONLY_VERA, cancel=False).ok
    assert office.meet("eve", (Invitee("bob"),)).ok
    assert differences(office.state) == []


@pytest.mark.system
def test_organiser_can_use_only_share_of_global_attendee_limit() -> None:
    office = MeetingOffice()
    codes = [office.series("eve", 20, guests(100), cancel=True).code for _ in range(12)]
    assert codes == ["ok"] * 11 + ["too-many-meetings"]
    office.fill("eve", guests(100))
    assert office.state.meetings.attendees == 23_800
    assert office.series("ann", 20, guests(100), cancel=False).ok


def test_organiser_quota_allows_cancelling_and_rebooking_eight_weekly_series() -> None:
    office, team = MeetingOffice(), (*ONLY_VERA, Invitee("bob"), *guests(10))
    for cancel in [True] * 8 + [False] * 8:
        assert office.series("ann", 52, team, cancel=cancel).ok


def test_changing_attendees_counts_against_organisers_quota() -> None:
    office = MeetingOffice()
    with small(MAX_MEETINGS_PER_MEMBER=8):
        assert office.meet("eve", ()).ok
        assert office.fill("eve") == 4
        command = SetAttendees("m0", Invitations(ONLY_VERA))
        assert office.do(command, session="s-eve").code == "too-many-meetings"
        assert office.do(SetAttendees("m1", Invitations(())), session="s-eve").ok
        assert office.do(command, session="s-eve").ok


@pytest.mark.parametrize("sizes", [{"MAX_MEETINGS_PER_MEMBER": 8}, {"MAX_ATTENDEES_IN_ALL": 84}], ids=str)
def test_blocking_organiser_frees_meeting_capacity_they_used(sizes: dict[str, int]) -> None:
    office = MeetingOffice(3)
    with small(**sizes):
        assert office.fill("eve") == max(sizes.values()), "version 3 has no shares"
        upgraded(office)
        assert office.fill("ann") == 0
        office.block("eve")
        assert office.fill("ann") == 4
        assert office.cancel("m0", user="root").ok
        office.batch()
        assert differences(office.state) == []
        office.block("eve", blocked=False)
        assert office.fill("bob") == 0
        assert differences(office.state) == []


def test_erasing_organiser_frees_meeting_capacity_they_used() -> None:
    office = MeetingOffice()
    with small(MAX_MEETINGS_PER_MEMBER=8):
        assert office.fill("eve") == 4
        assert office.do(EraseAccount("hash-eve"), session="s-eve").ok
        assert differences(office.state) == []
        for _ in range(3):
            office.now_ms += 31 * 60_000
            office.batch()
        assert not office.state.meetings.usage
        assert office.fill("ann") == 4


@BOTH_VERSIONS
def test_moving_large_meeting_does_not_block_mail_of_other_users(version: int, fair: bool) -> None:
    office = MeetingOffice(version)
    with small(MAX_CODE_ROWS=60, MAX_RECIPIENTS_PER_DAY=20):
        assert office.meet("eve", guests(100)).ok
        slot = office.free_slot()
        target = office.booking("m0", "A1", slot.start_cell, grid=slot.grid)
        assert office.do(MoveBooking(office.state.bookings.by_id["m0"].revision, target), session="s-eve").ok
        office.batch()
        assert (check_can_mail(office.state, "ann", "ann@example.org", "", office.now_ms) is None) == fair


@BOTH_VERSIONS
@pytest.mark.parametrize("limit", ["MAX_WAITING_PER_SLOT", "MAX_WAITING_PER_DAY", "MAX_WAITING"])
def test_blocked_user_is_evicted_from_full_waitlist(limit: str, version: int, fair: bool) -> None:
    office = MeetingOffice(version)
    office.booked("taken", "A2", user="root")
    with small(**{limit: 2}):
        assert join_waitlist(office, "eve", "A2", user="eve").ok
        office.block("eve")
        assert join_waitlist(office, "bob", "A2", user="bob").ok
        assert list(office.state.waitlist.by_id) == ["eve", "bob"], "kept while there is space"
        assert join_waitlist(office, "ann", "A2", user="ann").ok == fair
        assert join_waitlist(office, "vera", "A2", user="vera").code == "waitlist-full"
    assert list(office.state.waitlist.by_id) == (["bob", "ann"] if fair else ["eve", "bob"])
    assert differences(office.state) == []


def test_a_user_cannot_fill_the_waitlist_of_a_slot() -> None:
    office = MeetingOffice()
    for seat in "A2", "A3", "A4":
        office.booked(seat, seat, slots=10, user="root")
    wishes = [(seat, slots) for seat in ("A2", "A3", "A4") for slots in range(1, 8)]
    codes = [
        join_waitlist(office, f"{seat}-{slots}", seat, slots=slots, user="eve").code for seat, slots in wishes
    ]
    assert codes == ["ok"] * 20 + ["too-many-waiting"]
    assert join_waitlist(office, "ann", "A2").ok


@BOTH_VERSIONS
def test_blocked_follower_is_evicted_at_follower_limit(version: int, fair: bool) -> None:
    office = MeetingOffice(version)
    assert office.do(ShowTo("everybody"), session="s-vera").ok
    with small(MAX_FOLLOWERS=2):
        for user in "eve", "bob":
            assert office.do(Follow(("vera",)), session=f"s-{user}").ok
        assert office.do(Follow(("vera",)), session="s-ann").code == "too-many-notifications"
        office.block("eve")
        assert office.do(Follow(("vera",)), session="s-ann").ok == fair
    assert set(office.state.accounts.followers["vera"]) == {"bob", "ann" if fair else "eve"}
    assert differences(office.state) == []


@BOTH_VERSIONS
def test_dead_letters_of_one_account_evict_only_its_own(version: int, fair: bool) -> None:
    office = MeetingOffice(version)
    assert office.do(HOOK, session="s-root").ok
    outcomes = [office.meet(user, ()) for user in ("ann", "eve", "eve", "eve", "eve", "bob")]
    positions = [(outcome.index, outcome.position) for outcome in outcomes]
    with small(MAX_DEAD_LETTERS=3):
        for batch in positions[:4], positions[4:]:
            buried = tuple(MoveToDeadLetter(position, 1, "") for position in batch)
            assert office.do(settle(sink_of(office), batch[-1], buried=buried), scope="outbox:").ok
    assert list(office.state.outbox.dead_letters["hook"]) == [positions[0 if fair else 3], *positions[4:]]
    assert sink_of(office).dropped == 3


@BOTH_VERSIONS
@pytest.mark.parametrize(
    ("limit", "payer"),
    [("MAX_LEDGER_LINES_PER_HOLDER", TEAM), ("MAX_LEDGER_LINES", AccountKey("ann", "", "day"))],
    ids=["group", "all"],
)
def test_ledger_lines_of_one_account_do_not_evict_other_lines(
    limit: str, payer: AccountKey, version: int, fair: bool
) -> None:
    world = world_with_passes(version)
    assert change_group(world, "ann bob").ok
    grants = tuple(Adjustment("grant", key, Lot(5)) for key in dict.fromkeys((TEAM, payer)))
    assert world.do(AdjustPasses(grants), session="s-root").ok
    world.booked("bob", "A2", user="bob")
    with small(**{limit: 10}, MAX_LEDGER_LINES_PER_GROUP=10 if payer == TEAM else 100):
        for number in range(10):
            world.booked(f"b{number}")
            assert world.cancel(f"b{number}").ok
    ledger = world.state.passes.ledger
    assert len(ledger) in (9, 10)
    assert (sum(line.kind == "granted" for line in ledger.values()) == len(grants)) == fair
    assert any(line.user_id == "bob" for line in ledger.values()) == fair
    assert differences(world.state) == []
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert differences(world.state) == []


@BOTH_VERSIONS
def test_many_pending_moves_do_not_hide_a_closure_from_others(version: int, fair: bool) -> None:
    state, approved = MeetingOffice(version).state, Alternative("hq", "A2", FREE_CELL, FREE_CELL + HOUR)
    for number, user in enumerate(("eve", "eve", "eve", "ann")):
        state.requests.put(OpenRequest(f"{user}{number}", 1, approved=approved))
        state.requests.note_approved(user, f"{user}{number}", approved)
    context = ApplyContext(state.index + 1, state.now_ms)
    with small(MAX_PENDING_CHANGES_EXAMINED=3):
        mark_closed(state, context, "hq", lambda _days: [(FREE_CELL, FREE_CELL + HOUR)])
    assert state.requests.open["ann3"].approved_closed == fair


def test_tokens_are_limited_per_user_and_freed_by_blocking() -> None:
    office = MeetingOffice()
    with small(MAX_TOKENS=3, MAX_TOKENS_PER_USER=2):
        assert [make_token(office, f"eve{number}", "eve").ok for number in range(3)] == [True, True, False]
        assert [make_token(office, f"ann{number}").ok for number in range(2)] == [True, False]
        office.block("eve")
        assert make_token(office, "ann1").ok


def test_sign_up_invitations_are_limited_per_client_network() -> None:
    office = MeetingOffice()
    assert office.do(SetRegistration(RegistrationRule(by_mail=True)), session="s-root").ok
    for number, network in enumerate(["greedy"] * 60 + ["other"]):
        name = f"user{number}"
        command = AskToRegister(name, sha256(name.encode()).digest(), f"{name}@example.org", "en", network)
        with small(MAX_CODES_PER_OFFICE=50):
            assert office.do(command).ok
    assert list(office.state.registration.invitations) == [f"user{number}" for number in (*range(50), 60)]


@BOTH_VERSIONS
def test_stored_bookings_per_user_are_limited(version: int, fair: bool) -> None:
    office = World()  # This world has no booking policy.
    office.state.version = version
    with small(MAX_BOOKINGS_PER_USER=3):
        first = office.booked("b1")
        office.booked("b2", "A2")
        assert office.cancel("b2").ok, "it takes memory until it is archived"
        basket = BookTogether((office.booking("b3", "A3"), office.booking("b4", "A4")))
        assert office.do(basket, session="s-ann").code == ("too-many-bookings" if fair else "ok")
        office.booked("b5", "A5")
        assert office.book("b6", "A6").code == ("too-many-bookings" if fair else "ok")
        assert office.do(MoveBooking(first.revision, office.booking("b1", "A2")), session="s-ann").ok
        office.booked("bob", start=FREE_CELL + HOUR, user="bob")
        assert office.do(BookFor("ann", "", "", office.booking("b7")), session="s-root").ok
        office.now_ms += ARCHIVE_AFTER_MS + 2 * DAY_MS
        office.batch()
        start = FREE_CELL + 10 * CELLS_PER_DAY
        office.booked("later", start=start, grid=office.grid((start, 1)))


@pytest.mark.slow
@pytest.mark.parametrize("whole", [True, False])
def test_series_scans_users_bookings_only_once(whole: bool) -> None:
    def series_work(others: int) -> int:
        office = MeetingOffice()
        for _ in range(others // 50):
            items = tuple(replace(office.free_slot(), seat_id="A2") for _ in range(50))
            assert office.do(BookSeries(items[0].booking_id, "", True, items), session="s-eve").ok
        items = tuple(replace(office.free_slot(), seat_id="A2") for _ in range(60))
        assert office.do(BookSeries("series", "", whole, items), session="s-eve").ok
        return office.applied.work

    assert series_work(900) - series_work(0) < 2 * 900


def test_cached_live_booking_count_is_refreshed_after_cancellation() -> None:
    """This happens when a command frees a seat and then promotes a waitlist entry of the same user."""
    office = MeetingOffice()
    assert office.set_rules(SpaceRules("hq", policy=Policy(live_bookings=1))).ok
    office.booked("b1", "A2")
    context, request = ApplyContext(0, office.now_ms), Request("ann", office.booking("b2", "A3"))
    assert decide(office.state, context, request)[0] == "too-many-live"
    assert office.cancel("b1").ok
    assert decide(office.state, context, request) is None


@BOTH_VERSIONS
def test_one_user_cannot_exhaust_confirmation_codes_of_mailbox(version: int, fair: bool) -> None:
    office, command = MeetingOffice(version), SetNotifications("ann@example.org", "en", (), 0)
    codes = [office.do(command, session="s-eve").code for _ in range(6)]
    assert codes == ["ok"] * 5 + ["too-many-addresses"]
    assert [office.do(command, session="s-ann").ok for _ in range(3)] == [fair, fair, False]


def test_invitations_to_guest_address_are_limited_per_organiser() -> None:
    office = MeetingOffice()
    outcome = office.meet("eve", ())
    context = ApplyContext(office.state.index + 1, office.now_ms)
    allowed = [
        count_invitation(office.state, context, outcome.result, sender, "guest@example.org", "")
        for sender in ["eve"] * 20 + ["ann"]
    ]
    assert allowed == [True] * 5 + [False] * 15 + [True]


@BOTH_VERSIONS
def test_one_user_cannot_evict_sso_replay_records_of_others(version: int, fair: bool) -> None:
    office, flows = MeetingOffice(version), (f"flow{number}" for number in count())
    assert office.do(PutProvider(replace(CORP, secret=SEALED)), session="s-root").ok

    def sign_on(subject: str, flow: str) -> bool:
        claims, name = Claims("a", CORP.issuer, subject, "", subject, subject, "", ("staff",)), next(flows)
        return office.do(ProviderLogIn(flow, claims, name, name, MONTH_MS)).ok

    with small(MAX_USED_FLOWS=20, MAX_CROWDED_FLOWS_PER_USER=3):
        assert sign_on("kim", "first")
        assert sum(sign_on("max", next(flows)) for _ in range(30)) == (12 if fair else 30)
        assert sign_on("kim", "second")
        assert sign_on("kim", "first") != fair, "a replay"
    assert differences(office.state) == []


@BOTH_VERSIONS
def test_changing_reminder_time_reschedules_limited_number_of_bookings(version: int, fair: bool) -> None:
    office = MeetingOffice(version)
    for seat in "A2", "A3", "A4":
        office.booked(seat, seat)
    with small(MAX_RESCHEDULED_AT_ONCE=2):
        assert office.do(SetNotifications("", "en", (), 30), session="s-ann").ok
    assert list(office.state.notifications.reminders) == (["A2", "A3"] if fair else ["A2", "A3", "A4"])
