"""Tests that single bookings, baskets, series, moves and waitlist promotions obey the same limits, and that a refusal names the limit."""

from itertools import pairwise
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup
from deskraft.statemachine.accounts.user_limits.model import LimitsChanged, OwnPolicy, SetLimits
from deskraft.statemachine.accounts.users.model import EraseAccount
from deskraft.statemachine.booking.baskets.model import BasketResult, BookTogether
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.policies import DAY_MS
from deskraft.statemachine.booking.series.model import BookSeries, SeriesResult
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import GroupPolicy, Limit, Policy, SpaceRules
from deskraft.statemachine.state import restore
from deskraft.statemachine.versions import MIN_VERSION, VERSION
from scripts.tools.model.builders import FREE_CELL, HOUR, World, new_space
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences
from tests.search_length import examples
from tests.statemachine.support.random_bookings import (
    ACTS,
    EVENING,
    MONTHS,
    WEEKS,
    WINDOWS,
    carry_out,
    evening_booking,
)

LIMIT_OF = {
    "beyond-horizon": "horizon_days",
    "too-close": "gap_minutes",
    "too-much-that-day": "daily_minutes",
    "too-much-that-week": "weekly_minutes",
    "too-much-that-month": "monthly_minutes",
    "too-many-live": "live_bookings",
    "too-many-that-day": "daily_bookings",
    "seated-elsewhere": "one_seat_at_a_time",
    "too-late-to-cancel": "cancel_cutoff_minutes",
    "too-late-to-book": "notice_minutes",
}


def revise(world: World, policy: Policy, space_id: str = "hq") -> None:
    assert world.set_rules(SpaceRules(space_id, policy=policy)).ok


def with_policy(policy: Policy) -> World:
    world = World()
    revise(world, policy)
    return world


def limits(result: BasketResult | SeriesResult) -> list[int]:
    return [each.limit for each in result.items]


@pytest.mark.parametrize(("version", "reported"), [(1, (90, None, 0)), (2, (90, 30, WEEKS[1][0]))])
def test_rejected_multi_booking_reports_remaining_quota_from_rules_version_2(
    version: int, reported: tuple[int | None, ...]
) -> None:
    world = with_policy(Policy(weekly_minutes=90))
    world.state.version = version
    items = tuple(evening_booking(world, seat, seat, EVENING) for seat in ("A1", "A2"))
    result = world.do(BookTogether(items), session="s-ann").result
    assert isinstance(result, BasketResult)
    assert (result.items[1].limit, result.items[1].left, result.items[1].next_cell) == reported


def test_rejected_multi_booking_reports_exceeded_limit_for_each_item() -> None:
    world = with_policy(Policy(live_bookings=2, longest_minutes=60))
    items = tuple(evening_booking(world, f"b{number}", "A1", EVENING + HOUR * number) for number in range(3))
    outcome = world.do(BookTogether(items), scope="ann", session="s-ann")
    assert outcome.code == "too-many-live"
    assert isinstance(outcome.result, BasketResult)
    assert [each.code for each in outcome.result.items] == ["ok", "ok", "too-many-live"]
    assert limits(outcome.result) == [0, 0, 2]
    items = (evening_booking(world, "b0", "A1", EVENING), evening_booking(world, "b1", "A2", EVENING, 2))
    outcome = world.do(BookTogether(items), scope="ann", session="s-ann")
    assert outcome.code == "too-long"
    assert isinstance(outcome.result, BasketResult)
    assert limits(outcome.result) == [0, 60]
    assert not world.state.bookings.by_id
    assert restore(world.state.freeze().chunks()).checksum() == world.state.checksum()


def test_series_booking_result_reports_exceeded_limit_for_each_date() -> None:
    world = with_policy(Policy(live_bookings=2))
    items = tuple(evening_booking(world, f"b{day}", "A1", EVENING + CELLS_PER_DAY * day) for day in range(3))
    outcome = world.do(BookSeries("s", "", True, items), scope="ann", session="s-ann")
    assert outcome.code == "too-many-live"
    assert isinstance(outcome.result, BasketResult)
    assert limits(outcome.result) == [0, 0, 2]
    outcome = world.do(BookSeries("s", "", False, items), scope="ann", session="s-ann", key="k")
    assert outcome.ok
    assert isinstance(outcome.result, SeriesResult)
    assert [each.code for each in outcome.result.items] == ["ok", "ok", "too-many-live"]
    assert limits(outcome.result) == [0, 0, 2]
    again = tuple(evening_booking(world, f"c{day}", "A2", EVENING + CELLS_PER_DAY * day) for day in range(2))
    outcome = world.do(BookSeries("t", "", False, again), scope="ann", session="s-ann")
    assert outcome.code == "too-many-live"
    assert isinstance(outcome.result, BasketResult)
    assert limits(outcome.result) == [2, 2]
    world.state = restore(world.state.freeze().chunks())
    replayed = world.do(BookSeries("s", "", False, items), scope="ann", session="s-ann", key="k")
    assert isinstance(replayed.result, SeriesResult)
    assert limits(replayed.result) == [0, 0, 2], "what is remembered keeps its limits through a snapshot"


def request(world: World, name: str, seat: str, start: int, slots: int = 1, user: str = "ann") -> Outcome:
    return world.do(evening_booking(world, name, seat, start, slots), session=f"s-{user}")


@pytest.mark.parametrize(
    ("policy", "code", "limit"),
    [
        ({"daily_minutes": 180}, "too-much-that-day", Limit(180, 0, WINDOWS[1][0], 60)),
        ({"weekly_minutes": 180}, "too-much-that-week", Limit(180, 0, WEEKS[1][0], 60)),
        ({"monthly_minutes": 180}, "too-much-that-month", Limit(180, 0, MONTHS[1][0], 60)),
        ({"gap_minutes": 90}, "too-close", Limit(90, 0, EVENING + 2 * HOUR + 18)),
        ({"one_seat_at_a_time": True}, "seated-elsewhere", Limit(1, 0, EVENING + 2 * HOUR)),
    ],
)
def test_booking_over_limit_reports_remaining_quota_and_next_allowed_start(
    policy: dict[str, Any], code: str, limit: Limit
) -> None:
    """Ann has a two-hour booking and requests two more hours that start in its second hour."""
    world = with_policy(Policy(**policy))
    assert request(world, "b1", "A1", EVENING, 2).ok
    refused = request(world, "b2", "A2", EVENING + HOUR, 2)
    assert (refused.code, refused.result) == (code, limit)
    # Round `next_cell` up to the start of a slot.
    following = limit.next_cell + -(limit.next_cell - WINDOWS[0][0]) % HOUR
    assert request(world, "b3", "A2", following, 2).ok
    assert request(world, "b4", "A3", EVENING + HOUR, 2, "bob").ok, "everybody has limits of their own"


def test_weekly_quota_counts_uncancelled_bookings_by_start_time() -> None:
    world = with_policy(Policy(weekly_minutes=120))
    last = EVENING + CELLS_PER_DAY  # A time on the last day of the first week.
    assert request(world, "b1", "A1", last, 2).ok
    assert request(world, "b2", "A1", last + CELLS_PER_DAY, 2).ok
    assert request(world, "b3", "A2", EVENING).code == "too-much-that-week"
    assert world.cancel("b1").ok
    assert request(world, "b4", "A2", EVENING).ok
    assert request(world, "b5", "A2", EVENING + 3 * HOUR, 3).code == "too-long", "no week has that much"


def test_waitlisted_user_gets_seat_when_weekly_quota_frees_up() -> None:
    world = with_policy(Policy(weekly_minutes=60))
    assert request(world, "taken", "A1", EVENING, user="bob").ok
    assert request(world, "b1", "A2", EVENING + CELLS_PER_DAY).ok
    assert world.do(JoinWaitlist("w1", evening_booking(world, "for-ann", "A1", EVENING)), session="s-ann").ok
    assert world.cancel("taken", user="bob").ok
    assert "for-ann" not in world.state.bookings.by_id
    assert world.cancel("b1").ok
    assert world.state.bookings.by_id["for-ann"].status == "confirmed"


def test_booking_without_week_bounds_is_malformed_under_weekly_quota() -> None:
    world = with_policy(Policy(weekly_minutes=60))
    assert world.book().code == "malformed"


def two_spaces() -> World:
    """Create two spaces, where a booking in "hq" excludes a simultaneous booking in any other space."""
    world = World(spaces=(new_space(), new_space("loft")))
    revise(world, Policy(one_seat_everywhere=True))
    return world


@pytest.mark.parametrize(("first", "second"), [("hq", "loft"), ("loft", "hq")])
def test_one_seat_at_a_time_policy_rejects_overlapping_booking_in_another_space(
    first: str, second: str
) -> None:
    world = two_spaces()
    assert world.book("b1", "A1", slots=2, space=first).ok
    refused = world.book("b2", "A1", FREE_CELL + HOUR, space=second)
    assert (refused.code, refused.result) == ("seated-in-another-space", Limit(1, 0, FREE_CELL + 2 * HOUR))
    assert world.book("b3", "A1", FREE_CELL + 2 * HOUR, space=second).ok
    assert world.book("b4", "A2", space=first).ok, "a second one in the same space is another limit"
    both = (world.booking("b5", "A3", space=first), world.booking("b6", "A3", space=second))
    assert world.do(BookTogether(both), session="s-bob").code == "seated-in-another-space"
    assert world.do(BookTogether(both), session="s-root").ok


def test_waitlisted_user_gets_seat_when_one_seat_at_a_time_policy_is_lifted() -> None:
    world = two_spaces()
    assert world.book("b1", "A1").ok
    assert world.book("taken", "A1", user="bob", space="loft").ok
    assert world.do(JoinWaitlist("w1", world.booking("for-ann", "A1", space="loft")), session="s-ann").ok
    assert world.cancel("taken", user="bob").ok
    assert "for-ann" not in world.state.bookings.by_id
    revise(world, Policy())
    assert world.state.bookings.by_id["for-ann"].space_id == "loft"
    assert differences(world.state) == []


def limited_for(whose: str, policy: Policy) -> World:
    """Apply `policy` to Ann and Bob through the space, a group or personal limits. In the last two cases the space's policy is stricter."""
    if whose == "space":
        return with_policy(policy)
    world = with_policy(Policy(longest_minutes=5))
    if whose == "group":
        assert world.do(PutGroup("all", "All", new=True), session="s-root").ok
        assert world.do(ChangeGroup("all", ("ann", "bob"), ()), session="s-root").ok
        rules = SpaceRules(
            "hq", policy=Policy(longest_minutes=5), group_policies=(GroupPolicy("all", policy),)
        )
        assert world.set_rules(rules).ok
    else:
        for user in ("ann", "bob"):
            assert world.do(SetLimits(user, (OwnPolicy("hq", policy),), (0, 0)), session="s-root").ok
    return world


def test_personal_limit_overrides_group_and_group_overrides_space() -> None:
    world = limited_for("group", Policy(longest_minutes=60))
    assert request(world, "b1", "A1", EVENING, 2).result == Limit(60)
    own = SetLimits("ann", (OwnPolicy("hq", Policy(longest_minutes=120)),), (0, 0))
    assert world.do(own, session="s-root").ok
    assert world.applied.events[0][1] == LimitsChanged("ann", "root", world.state.now_ms)
    assert request(world, "b1", "A1", EVENING, 2).ok
    assert request(world, "b2", "A2", EVENING, 2, "bob").result == Limit(60)
    assert world.do(own, session="s-root").ok and not world.applied.events, "it is so already"
    assert differences(world.state) == []
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert not world.state.accounts.own_limits


def test_barred_user_cannot_book_but_keeps_existing_bookings() -> None:
    world = World()
    assert world.book("b1", "A1").ok
    barred = (FREE_CELL, FREE_CELL + 2 * HOUR)
    assert world.do(SetLimits("ann", (), barred), session="s-root").ok
    refused = world.book("b2", "A2", FREE_CELL + HOUR)
    assert (refused.code, refused.result) == ("barred", Limit(0, next_cell=barred[1]))
    assert world.book("b3", "A2", barred[1]).ok
    assert world.state.bookings.by_id["b1"].status == "confirmed"
    assert world.do(JoinWaitlist("w1", world.booking("for-ann", "A3", FREE_CELL)), session="s-ann").ok
    assert world.do(SetLimits("ann", (), (0, 0)), session="s-root").ok
    assert world.state.bookings.by_id["for-ann"].seat_id == "A3", "served as soon as they may be"
    assert not world.state.accounts.own_limits


def test_invalid_personal_limits_are_refused() -> None:
    world = World()
    own, everywhere = OwnPolicy("hq", Policy()), OwnPolicy("hq", Policy(one_seat_everywhere=True))
    for command, user, code in (
        (SetLimits("ann", (own,), (0, 0)), "ann", "forbidden"),
        (SetLimits("nobody", (own,), (0, 0)), "root", "user-not-found"),
        (SetLimits("ann", (OwnPolicy("none", Policy()),), (0, 0)), "root", "unknown-space"),
        (SetLimits("ann", (own, own), (0, 0)), "root", "malformed"),
        (SetLimits("ann", (everywhere,), (0, 0)), "root", "malformed"),
        (SetLimits("ann", (OwnPolicy("hq", Policy(gap_minutes=-1)),), (0, 0)), "root", "malformed"),
        (SetLimits("ann", (), (5, 4)), "root", "malformed"),
    ):
        assert world.do(command, session=f"s-{user}").code == code


_policies = st.builds(
    Policy,
    horizon_days=st.sampled_from([0, 0, 1, 2]),
    longest_minutes=st.sampled_from([0, 60]),
    live_bookings=st.sampled_from([0, 1, 2, 3]),
    daily_bookings=st.sampled_from([0, 0, 1, 2]),
    one_seat_at_a_time=st.booleans(),
    cancel_cutoff_minutes=st.sampled_from([0, 0, 180]),
    gap_minutes=st.sampled_from([0, 0, 30, 60]),
    daily_minutes=st.sampled_from([0, 0, 120]),
    weekly_minutes=st.sampled_from([0, 0, 180]),
    monthly_minutes=st.sampled_from([0, 0, 240]),
)


@pytest.mark.system
@pytest.mark.parametrize("version", [MIN_VERSION, VERSION])
@settings(max_examples=examples(nightly=150), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(_policies, st.sampled_from(["space", "group", "person"]), st.lists(ACTS, max_size=25))
def test_no_booking_method_exceeds_limit(
    version: int, policy: Policy, whose: str, acts: list[tuple[str, str, str, int, int, int, int]]
) -> None:
    """The limit is set on the space, on a group that contains both users, or on each user."""
    world = limited_for(whose, policy)
    world.state.version = version
    for number, act in enumerate(acts):
        before = dict(world.state.bookings.by_id)
        outcome = carry_out(world, number, *act)
        if outcome is not None:
            _limits_are_reported(policy, outcome)
        assert not complaints(world.state)
        _nobody_has_too_much(world, policy, before)


def _limits_are_reported(policy: Policy, outcome: Outcome) -> None:
    """Assert that every policy refusal reports the value of its limit, for single bookings and for items of baskets and series."""
    result: list[tuple[str, int]] = []
    if isinstance(outcome.result, Limit):
        result = [(outcome.code, outcome.result.value)]
    if isinstance(outcome.result, BasketResult | SeriesResult):
        result = [(each.code, each.limit) for each in outcome.result.items]
    elif outcome.code in LIMIT_OF:
        assert result, outcome
    for code, limit in result:
        if code == "too-long":
            most = (
                policy.longest_minutes,
                policy.daily_minutes,
                policy.weekly_minutes,
                policy.monthly_minutes,
            )
            assert limit == min(filter(None, most))
        else:
            assert limit == (int(getattr(policy, LIMIT_OF[code])) if code in LIMIT_OF else 0), (code, limit)


def _nobody_has_too_much(world: World, policy: Policy, before: dict[str, Booking]) -> None:
    now_ms = world.state.now_ms
    for user in ("ann", "bob"):
        mine = [
            each
            for each in world.state.bookings.by_id.values()
            if each.user_id == user and each.status == "confirmed"
        ]
        ahead = [each for each in mine if each.end_cell * CELL_MS > now_ms]
        assert not policy.live_bookings or len(ahead) <= policy.live_bookings
        for first, count in WINDOWS if policy.daily_bookings else ():
            assert (
                sum(first <= each.start_cell < first + count * HOUR for each in mine) <= policy.daily_bookings
            )
        for each in mine:
            assert (
                not policy.longest_minutes or (each.end_cell - each.start_cell) * 5 <= policy.longest_minutes
            )
            if policy.horizon_days and before.get(each.id) != each:
                assert each.start_cell * CELL_MS <= now_ms + policy.horizon_days * DAY_MS
        days = tuple((first, first + count * HOUR) for first, count in WINDOWS)
        limits = (policy.daily_minutes, policy.weekly_minutes, policy.monthly_minutes)
        for limit, periods in zip(limits, (days, WEEKS, MONTHS), strict=True):
            for first, last in periods if limit else ():
                assert (
                    sum(each.end_cell - each.start_cell for each in mine if first <= each.start_cell < last)
                    * 5
                    <= limit
                )
        in_order = sorted(mine, key=lambda each: each.start_cell) if policy.gap_minutes else []
        for one, other in pairwise(in_order):
            assert (other.start_cell - one.end_cell) * 5 >= policy.gap_minutes
        for one in mine if policy.one_seat_at_a_time else ():
            assert not any(
                one.id < other.id and one.start_cell < other.end_cell and other.start_cell < one.end_cell
                for other in mine
            )
        for each in before.values() if policy.cancel_cutoff_minutes else ():
            after = world.state.bookings.by_id[each.id]
            stays = (
                after.status == "confirmed"
                and after.start_cell <= each.start_cell
                and each.end_cell <= after.end_cell
            )
            if each.user_id == user and each.status == "confirmed" and not stays:
                assert now_ms <= each.start_cell * CELL_MS - policy.cancel_cutoff_minutes * 60_000, "too late"
