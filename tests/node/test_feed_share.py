"""An account that floods the event feed is rejected before it evicts other users' events that a lagging webhook has not yet received."""

from collections.abc import Iterator
from itertools import count

import pytest

from deskraft.node.delivery import feed_share
from deskraft.node.delivery.feed_share import REFRESH_MS, WINDOW_MS, FeedShare
from deskraft.node.replica import OverloadedError
from deskraft.statemachine.accounts.choices.model import SetDeputies, SetFavourites
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.rooms.model import BookRoom, Invitations, SetAttendees
from deskraft.statemachine.booking.series.model import BookSeries, ChangeSeries
from deskraft.statemachine.delivery.sinks.model import SetSink
from deskraft.statemachine.protocol import Command, decode_envelope
from scripts.tools.members.harness import BOOTSTRAP_COMMAND
from scripts.tools.model.builders import MONTH_MS
from scripts.tools.small_limits import limited
from tests.node.support.trio import Trio
from tests.statemachine.support.meetings import MeetingOffice
from tests.statemachine.support.outbox import HOOK, settle, sink_of

FEED = 200
CHANGE = SetFavourites(())


@pytest.fixture(autouse=True)
def small_feed(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(feed_share, "MIN_EVENTS", FEED // 10)
    monkeypatch.setattr(feed_share, "SAMPLES", FEED // 4)
    with limited({"deskraft.statemachine.limits.FEED_EVENTS_KEPT": FEED}):
        yield


class LaggingOffice(MeetingOffice):
    """An `MeetingOffice` with a webhook that never accepts events. Commands pass through the `FeedShare` admission check, as on a node."""

    def __init__(self) -> None:
        super().__init__()
        self.share, self._ids = FeedShare(), count()
        assert self.do(HOOK, session="s-root").ok

    def send(self, command: Command, user: str = "", key: str | None = None) -> bool:
        """Submit the command as `user`, and return whether it was admitted."""
        self.now_ms += REFRESH_MS
        data = self.envelope(command, session=user and f"s-{user}", key=key)
        try:
            self.share.admit(self.state, decode_envelope(data), self.now_ms)
        except OverloadedError:
            return False
        assert self.batch(data)[0].ok
        return True

    def flood(self, user: str, owner: str = "", rounds: int = FEED) -> int:
        """Book and cancel in a loop, and return how many bookings were admitted."""
        admitted = 0
        for _ in range(rounds):
            want = self.booking(f"b{next(self._ids)}", "A2")
            if self.send(BookFor(owner, "", "", want) if owner else want, user):
                admitted += 1
                assert self.send(CancelBooking(want.booking_id), user)
        return admitted


def test_booking_flood_evicts_no_undelivered_events() -> None:
    office = LaggingOffice()
    assert office.flood("ann", rounds=1) == 1
    assert office.flood("eve") == pytest.approx(FEED // 4, abs=2)
    assert office.flood("bob") == pytest.approx(FEED // 8, abs=2)
    assert office.flood("ann", rounds=5) == 5
    assert sink_of(office).missed == 0


@pytest.mark.parametrize("remedy", ["delivery", "pause", "a day"])
def test_flooding_account_is_unblocked_when_webhook_catches_up_is_paused_or_day_passes(remedy: str) -> None:
    office = LaggingOffice()
    office.flood("eve")
    assert not office.send(CHANGE, "eve")
    if remedy == "delivery":
        assert office.do(settle(sink_of(office), office.state.feed.last), scope="outbox:").ok
    elif remedy == "pause":
        assert office.send(SetSink("hook", "paused"), "root")
    else:
        office.now_ms += WINDOW_MS
    assert office.send(CHANGE, "eve")


@pytest.mark.slow
def test_admin_may_flood_event_feed_and_other_users_can_still_book() -> None:
    office = LaggingOffice()
    assert office.flood("root", owner="ann") == FEED
    assert sink_of(office).missed
    assert office.flood("ann", rounds=5) == 5


@pytest.mark.slow
def test_user_flooding_event_feed_on_behalf_of_another_is_rejected_but_other_is_not() -> None:
    office = LaggingOffice()
    assert office.send(SetDeputies(("eve",)), "ann")
    assert office.flood("eve", owner="ann") < FEED // 2
    assert office.send(CHANGE, "ann")


@pytest.mark.parametrize("kind", ["booking", "room", "series", "move", "attendees", "series change"])
def test_delegate_cannot_act_for_user_who_exceeds_event_feed_quota(kind: str) -> None:
    office = LaggingOffice()
    assert office.send(SetDeputies(("eve",)), "ann")
    held, new = office.booking("held", "A3"), office.booking("new", "A4")
    assert office.send(BookSeries("weekly", "FREQ=WEEKLY;COUNT=1", True, (held,)), "ann")
    office.flood("ann")
    command = {
        "booking": BookFor("ann", "", "", new),
        "room": BookRoom(BookFor("ann", "", "", new), Invitations(())),
        "series": BookSeries("other", "FREQ=WEEKLY;COUNT=1", True, (new,), "ann"),
        "move": MoveBooking("", office.booking("held", "A4")),
        "attendees": SetAttendees("held", Invitations(())),
        "series change": ChangeSeries("weekly", "", "Plans", None),
    }[kind]
    assert not office.send(command, "eve")


def test_user_flooding_event_feed_does_not_block_person_who_may_book_for_them() -> None:
    """A user can be named as a deputy without consent, so the owner's events must not count against the deputy."""
    office = LaggingOffice()
    assert office.send(SetDeputies(("eve",)), "ann")
    office.flood("ann")
    assert office.send(OpenSession("another", "eve", "hash-eve", "", MONTH_MS))
    assert office.flood("eve", rounds=3) == 3


def test_account_over_event_feed_quota_can_still_retry_cancel_and_log_out() -> None:
    office = LaggingOffice()
    want = office.booking("kept", "A3")
    assert office.send(want, "eve", key="first")
    office.flood("eve", rounds=FEED // 3)
    assert office.send(want, "eve", key="first")
    assert office.send(CancelBooking("kept"), "eve")
    refreshes = 0
    while office.send(RotateSession("s-eve", office.state.accounts.sessions["s-eve"].generation, MONTH_MS)):
        refreshes += 1
        assert refreshes < FEED // 4
    assert not office.send(OpenSession("another", "eve", "hash-eve", "", MONTH_MS))
    assert office.send(CloseSession(), "eve")


@pytest.mark.system
async def test_commands_that_flood_event_feed_are_rejected_before_reaching_raft_log(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(feed_share, "REFRESH_MS", 0)
    await trio.start()
    await trio.bootstrapped()
    member = trio.members["n1"]
    assert (await trio.execute("n1", RegisterUser("eve", "eve", "eve", "h"))).ok
    for user, password_hash in (
        (BOOTSTRAP_COMMAND.admin_id, BOOTSTRAP_COMMAND.admin_password_hash),
        ("eve", "h"),
    ):
        assert (await trio.execute("n1", OpenSession(user, user, password_hash, "", MONTH_MS))).ok

    async def send(command: Command, user: str) -> None:
        terms = {"scope": user, "session_id": user, "key": None, "fingerprint": b"", "timeout_seconds": 10.0}
        assert (await member.execute(command, **terms)).ok

    async def flood() -> None:
        for number in range(FEED):
            await send(SetDeputies((BOOTSTRAP_COMMAND.admin_id,) * (number % 2)), "eve")

    await trio.final_digest()
    await send(HOOK, BOOTSTRAP_COMMAND.admin_id)
    with pytest.raises(OverloadedError, match="waiting to be delivered"):
        await flood()
    assert member.state.outbox.sinks["hook"].missed == 0
