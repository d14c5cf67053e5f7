"""Rules versions 1 and 2 keep their behaviour, and refuse what later versions added."""

from deskraft.statemachine.accounts.security_log.model import Origin
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.user_limits.model import OwnPolicy, SetLimits
from deskraft.statemachine.booking.approval.model import (
    AnswerRequest,
)
from deskraft.statemachine.cluster.keys.model import (
    AddDataKey,
    RotateSigningKey,
)
from deskraft.statemachine.cluster.peer_tls.model import RequirePeerTls
from deskraft.statemachine.imports.model import (
    ImportPeople,
)
from deskraft.statemachine.spaces.pictures.model import (
    AddPicturePart,
)
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    Policy,
    PutSeat,
    SeatDetails,
)
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import (
    DAY_MS,
    World,
)
from tests.statemachine.support.archives import after
from tests.statemachine.support.bookings import (
    world_for_imports,
)
from tests.statemachine.support.operations import DAILY, SEED, A, key
from tests.statemachine.support.spaces import FIELDS, Premises
from tests.statemachine.support.worlds import (
    send_as,
)


def test_rules_version_1_archives_nothing() -> None:
    world = World(version=1)
    world.booked()
    after(world, 20)
    assert "b1" in world.state.bookings.by_id


def test_backup_schedule_requires_rules_version_2() -> None:
    made = World(version=1)
    assert made.state.version == 1 and made.do(DAILY, session="s-root").code == "malformed"


def test_initial_backup_schedule_and_require_tls_commands_are_malformed_in_rules_version_1() -> None:
    assert {World(version=1).do(each).code for each in (SEED, RequirePeerTls(True))} == {"malformed"}


def test_key_commands_are_malformed_in_rules_version_1() -> None:
    world = World(version=1)
    for command in (AddDataKey(A), RotateSigningKey(key("a"), False)):
        assert world.do(command, session="s-root").code == "malformed"


def test_import_is_malformed_in_rules_version_1() -> None:
    assert send_as(world_for_imports(version=1), ImportPeople(())).code == "malformed"


def test_custom_fields_are_dropped_in_rules_version_1() -> None:
    world = Premises(version=1)
    assert world.revise(seat_fields=FIELDS).ok, "it is written as the first version has it: without them"
    assert not world.state.spaces.rules["hq"].seat_fields


def test_login_with_client_origin_details_is_malformed_in_rules_version_1() -> None:
    log_in = OpenSession("s1", "ann", "hash-ann", "", DAY_MS)
    origin = Origin("203.0.113.7", "Firefox, Linux", "salt")
    assert World(version=1).do(log_in, origin=origin).code == "malformed"


def test_approval_requires_rules_version_2() -> None:
    """Older releases cannot decode approval rules, so the rules cannot be set before version 2."""
    assert needed(AnswerRequest("b1", approved=True), 1) == 2
    assert needed(SetLimits("ann", (OwnPolicy("hq", Policy(approval_minutes=60)),), (0, 0)), 1) == 2


def test_chunked_picture_uploads_and_seat_sizes_require_rules_version_3() -> None:
    world = Premises(version=2)
    assert world.do(AddPicturePart(b"a"), session="s-root").code == "malformed"
    sized = PutSeat("1.0", False, SeatDetails("hq", "A1", "A1", width=100), ChangeConsent("", "keep", ""))
    assert needed(sized, 2) == 3
