"""Records a three-node cluster that a release has run for ten days, and restarts it with the current code.

The recording has a snapshot, a log tail, an archive, a backup, every kind of credential, and the release's responses to many
reads. On restart the nodes' clocks are set back to the time of the recording, so those reads return the same responses on any
later date.
"""

import json
import os
import sysconfig
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import aiohttp
import pyotp
from msgspec import Struct

from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup_key import RecoveryKey
from scripts.tools.cluster.clocks import SITECUSTOMIZE, Clock
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    SPACES,
    NodeProcess,
    ProcessCluster,
    write_config,
)
from scripts.tools.release import fixtures, wheel

PASSWORD = "a long pass phrase"
BACKUP, RECOVERY_KEY = "backup.dkb", "recovery.key"
# The nodes' addresses are stored in the recorded data. No other test listens on these hosts, so the recorded ports are always free.
HOSTS = "127.31.{rules}.{number}"
# fmt: off
READS = {
    "": ("/spaces", "/spaces/hq", "/spaces/hq/checkin", "/spaces/hq/availability?date={day1}", "/calendar/{feed}.ics", "/kiosks/{kiosk}"),
    "ada": (
        "/me", "/bookings", "/bookings/{archived}", "/bookings/{archived}/history", "/bookings/{moved}/history", "/series", "/me/favourites",
        "/me/deputies", "/me/calendars", "/me/notifications",
    ),
    "bob": ("/me", "/bookings", "/waitlist", "/spaces/hq/day?date={day1}"),
    ADMIN_LOGIN: ("/admin/users", "/admin/groups/founders", "/admin/spaces/hq", "/admin/webhooks/{webhook}", "/admin/audit?limit=100"),
}
READS_SINCE_2 = {
    "token": ("/bookings",),
    "cat": ("/me/factors",),
    ADMIN_LOGIN: ("/admin/invitations", "/admin/service-accounts", "/admin/mail-texts", "/admin/settings", "/spaces/hq/requests"),
}
READS_SINCE_3 = {
    "": ("/spaces/loft", "/spaces/loft/availability?date={day1}"),
    "ada": (
        "/me/passes", "/me/colleagues", "/assignments", "/bookings/{meeting}", "/bookings/{archived_meeting}", "/bookings/{ended}/history",
        "/rooms?date={day1}&time=14:00&people=2",
    ),
    "bob": ("/me/passes", "/me/visibility", "/bookings/{meeting}", "/spaces/loft/people?date={day1}"),
    ADMIN_LOGIN: ("/admin/spaces/loft", "/admin/passes", "/admin/passes/ledger", "/spaces/loft/assignments", "/spaces/loft/day?date={day1}"),
}
READS_SINCE_4 = {
    "ada": ("/series/{meetings}", "/bookings/{last_meeting}/refund", "/me/inbox"),
    "bob": ("/me/directory", "/invitees?search=ad"),
}
READS_SINCE_5 = {
    "ada": ("/series/{extended}",),
    ADMIN_LOGIN: ("/admin/users/{dan}",),
}
READS_SINCE_10 = {
    "bob": ("/bookings/{owed}",),
    ADMIN_LOGIN: ("/admin/reports/people?from={day20}&to={day21}",),
}
READS_SINCE_11 = {
    "bob": ("/bookings/{running}", "/bookings/{running}/history"),
    ADMIN_LOGIN: (
        "/admin/spaces/annex", "/admin/users/{fay}", "/admin/reports/people?from={week_ago}&to={yesterday}",
        "/admin/reports/occupancy?space_id=annex&from={week_ago}&to={yesterday}&by=seat",
    ),
}
READS_BY_VERSION: dict[int, Mapping[str, tuple[str, ...]]] = {
    1: READS, 2: READS_SINCE_2, 3: READS_SINCE_3, 4: READS_SINCE_4, 5: READS_SINCE_5, 10: READS_SINCE_10,
    11: READS_SINCE_11,
}
LOFT = {
    "id": "loft", "name": "Loft", "timezone": "UTC", "opens": "00:00", "closes": "24:00", "slot_minutes": 30,
    "seats": [{"id": "L1"}, {"id": "L2"}],
}
ANNEX = LOFT | {"id": "annex", "name": "Annex", "seats": [{"id": "X1"}, {"id": "X2"}, {"id": "X3"}]}
PAID_SEATS = {"id": "P1"}, {"id": "M1", "label": "Library", "kind": "room", "capacity": 4}
# fmt: on


class Read(Struct, frozen=True):
    """A GET request and the release's response body: parsed JSON, or a list of lines for a calendar feed."""

    user: str
    path: str
    answer: Any


class Recording(Struct, frozen=True):
    """The release's responses before its cluster was killed, and the credentials that it had issued."""

    ended: datetime
    access_tokens: dict[str, str]  # Access tokens by login. The key "token" holds an API token.
    refresh_tokens: dict[str, str]
    totp_secret: str  # The TOTP secret of the user "cat". Empty before rules version 2.
    # The body of the last write, which was sent with the idempotency key "last".
    last_booking: dict[str, Any]
    reads_at_backup: list[Read]
    reads: list[Read]


class Caller:
    """Sends plain HTTP requests to one node, so that the recording does not depend on a client library."""

    def __init__(self, cluster: ProcessCluster, access_tokens: dict[str, str]) -> None:
        self._cluster = cluster
        self.access_tokens = dict(access_tokens)
        self.refresh_tokens: dict[str, str] = {}

    async def send(self, user: str, method: str, path: str, body: Any = None, key: str = "") -> bytes:
        """Send a request as `user`, assert that it succeeds, and return the raw response body."""
        headers = {"Authorization": f"Bearer {self.access_tokens[user]}"} if user else {}
        headers |= {"Idempotency-Key": key} if key else {}
        url = self._cluster.urls[0] + (path if path.endswith(".ics") else f"/api/v1{path}")
        async with self._cluster.session.request(method, url, json=body, headers=headers) as answer:
            assert answer.ok, f"{method} {path}: {answer.status} {await answer.text()}"
            return await answer.read()

    async def post(self, user: str, path: str, body: Any = None, method: str = "POST", key: str = "") -> Any:
        """Send a write (POST by default) as `user`, assert that it succeeds, and return the parsed JSON body."""
        return json.loads(await self.send(user, method, path, body, key) or b"null")

    async def log_in(self, login: str) -> None:
        """Log the user in, and store the tokens for that user's later requests."""
        password = ADMIN_PASSWORD if login == ADMIN_LOGIN else PASSWORD
        tokens = await self.post("", "/auth/login", {"login": login, "password": password})
        self.access_tokens[login], self.refresh_tokens[login] = (
            tokens["access_token"],
            tokens["refresh_token"],
        )

    async def read(self, user: str, path: str) -> Read:
        """Send a GET request as `user`, and return it with its response as a `Read`."""
        text = (await self.send(user, "GET", path)).decode()
        return Read(user, path, text.splitlines() if path.endswith(".ics") else json.loads(text))


async def record(folder: Path, rules: int, scratch: Path) -> None:
    """Run a cluster from the wheel in the release's fixture `folder`, and save its data and responses in that folder."""
    program = wheel.install(fixtures.wheel_of(folder), scratch / "program")
    # The installed release ignores PYTHONPATH, which `Clock` normally uses, so install the clock patch in its site-packages.
    # A .pth file imports it, because Debian's Python has its own `sitecustomize` module, which would be found first.
    packages = Path(sysconfig.get_path("purelib", vars={"base": str(scratch / "program")}))
    (packages / "shifted_clock.py").write_text(SITECUSTOMIZE, encoding="utf-8")
    (packages / "shifted_clock.pth").write_text("import shifted_clock\n", encoding="utf-8")
    home = scratch / "cluster"
    home.mkdir()
    write_config(home, 3, SPACES, {}, [HOSTS.format(rules=rules, number=number) for number in (1, 2, 3)])
    key = RecoveryKey.generate()
    Keyring.add_backup_key(home / "secret", key.backup_key)
    (home / RECOVERY_KEY).write_text(key.text + "\n", encoding="utf-8")
    clock = Clock(scratch)
    clock.jump(timedelta(days=-10))
    async with started(home, clock, program) as cluster:
        await cluster.wait_for_version(rules)
        recording = await _use(cluster, clock, rules)
        await cluster.wait_until_equal()
        cluster.kill_all()
    (folder / fixtures.ANSWERS).write_bytes(fixtures.packed(recording))
    fixtures.pack(folder / fixtures.CLUSTER, home, ("cluster.yml", "secret", "data", BACKUP, RECOVERY_KEY))


def unpack(folder: Path, into: Path) -> tuple[Recording, Clock]:
    """Extract a release's stopped cluster into `into`. Return its recording and a clock set to the time when it stopped."""
    fixtures.unpack(folder / fixtures.CLUSTER, into)
    recording = fixtures.unpacked(folder / fixtures.ANSWERS, Recording)
    clock = Clock(into)
    clock.jump_to(recording.ended)
    return recording, clock


@asynccontextmanager
async def started(home: Path, clock: Clock, program: tuple[str, ...] = ()) -> AsyncIterator[ProcessCluster]:
    """Start the nodes of `home/cluster.yml` and wait until they are ready. By default they run the current code."""
    environment = {**os.environ, **clock.environment, "DESKRAFT_ADMIN_PASSWORD": ADMIN_PASSWORD}
    addresses = load_config(home / "cluster.yml").nodes
    nodes = [NodeProcess(name, each.api, each.raft, home, environment) for name, each in addresses.items()]
    async with aiohttp.ClientSession() as session:
        cluster = ProcessCluster(nodes, home, session)
        try:
            for node in nodes:
                node.program = program or node.program
                node.start()
            await cluster.wait_until_ready()
            yield cluster
        finally:
            cluster.kill_all()


def differences(before: Any, now: Any, where: str) -> Iterator[str]:
    """Yield a message for each value of the recorded response that is now missing or different. New fields are allowed."""
    if isinstance(before, dict) and isinstance(now, dict):
        for name, value in before.items():
            yield from differences(value, now.get(name, "<missing>"), f"{where}/{name}")
    elif isinstance(before, list) and isinstance(now, list) and len(before) == len(now):
        for position, (one, other) in enumerate(zip(before, now, strict=True)):
            yield from differences(one, other, f"{where}/{position}")
    elif before != now:
        yield f"{where}: {now!r} instead of {before!r}"


def _date(clock: Clock, days: int) -> str:
    return (clock.now() + timedelta(days=days)).date().isoformat()


def _place(clock: Clock, seat_id: str, days: int, hour: int = 10, space_id: str = "hq") -> dict[str, Any]:
    start = (clock.now() + timedelta(days=days)).replace(hour=hour, minute=0, second=0, microsecond=0)
    return {"space_id": space_id, "seat_id": seat_id, "starts_at": start.isoformat()}


async def _use(cluster: ProcessCluster, clock: Clock, rules: int) -> Recording:
    call = Caller(cluster, {})
    names: dict[str, str] = {}
    for login in ("ada", "bob", "cat", "eve"):
        names[login] = (await call.post("", "/auth/register", {"login": login, "password": PASSWORD}))["id"]
        await call.log_in(login)
    for hour in (10, 12, 14):
        old = _place(clock, "A1", 1, hour) | {"note": f"у окна, {hour}:00"}
        names["archived"] = (await call.post("ada", "/bookings", old))["id"]
    await call.post("ada", f"/bookings/{names['archived']}/cancel", {"reason": "ill"})
    await call.post("bob", "/bookings", _place(clock, "A2", 1))
    if rules >= 3:
        await _begin_version_3(call, clock, names)
    if rules >= 11:
        await _begin_version_11(call, clock, names)
    cluster.kill_all()
    clock.jump(timedelta(days=10))
    for node in cluster:
        node.start()
    await cluster.wait_until_ready()
    for login in (ADMIN_LOGIN, "ada", "bob", "cat"):
        await call.log_in(login)

    await _use_version_1(call, clock, names)
    totp_secret = await _use_version_2(call, clock) if rules >= 2 else ""
    if rules >= 3:
        await _use_version_3(call, clock, names)
    if rules >= 4:
        await _use_version_4(call, clock, names)
    if rules >= 5:
        await _use_version_5(call, clock, names)
    if rules >= 10:
        await _use_version_10(call, clock, names)
    if rules >= 11:
        await _use_version_11(call, clock, names)
    wanted = [
        (user, path.format_map(names))
        for version, reads in READS_BY_VERSION.items()
        if version <= rules
        for user, paths in reads.items()
        for path in paths
    ]
    for node in cluster:
        headers = {"Authorization": f"Bearer {call.access_tokens[ADMIN_LOGIN]}"}
        async with cluster.session.post(f"{node.url}/api/v1/cluster/snapshot", headers=headers) as answer:
            assert answer.ok, await answer.text()
    at_backup = [await call.read(user, path) for user, path in wanted]
    (cluster.folder / BACKUP).write_bytes(await call.send(ADMIN_LOGIN, "GET", "/cluster/backup"))

    # The writes below follow the snapshot and form the log tail. The first cancellation promotes one of Bob's waitlist entries.
    await call.post("ada", f"/bookings/{names['wanted']}/cancel")
    if rules >= 3:
        await call.post("bob", f"/bookings/{names['meeting']}/attendees/decline")
        await call.post("ada", f"/bookings/{names['paid']}/cancel")
        await call.post("ada", f"{names['assignment']}/release", {"first": names["day3"]})
    if rules >= 4:
        await call.post("bob", f"/bookings/{names['last_meeting']}/attendees/decline", {"series": True})
        await call.post("", "/auth/invitation/accept", {"code": names["invitation"], "password": PASSWORD})
    if rules >= 5:
        await call.post("ada", f"/series/{names['extended']}/move", {"date": _date(clock, 6)})
        await call.post(ADMIN_LOGIN, f"/admin/users/{names['dan']}/transfer", {"to": "bob"})
    if rules >= 10:
        await call.post("bob", f"/bookings/{names['owed']}/cancel")
    if rules >= 11:
        await call.post(ADMIN_LOGIN, f"/admin/users/{names['fay']}/last-day", {"last_day": names["day21"]})
    last = _place(clock, "A9", 4)
    await call.post("ada", "/bookings", last, key="last")
    reads = [await call.read(user, path) for user, path in wanted]
    tokens = call.access_tokens, call.refresh_tokens
    return Recording(clock.now(), *tokens, totp_secret, last, at_backup, reads)


async def _use_version_1(call: Caller, clock: Clock, names: dict[str, str]) -> None:
    async def admin(path: str, body: Any = None, method: str = "POST") -> Any:
        return await call.post(ADMIN_LOGIN, f"/admin{path}", body, method)

    names["day1"] = _date(clock, 1)
    await admin("/spaces/hq", {"policy": {"horizon_days": 90, "weekly_minutes": 2400}}, "PATCH")
    await admin("/spaces/hq/seats", {"id": "N1", "label": "Nook", "zone": "attic", "attributes": ["quiet"]})
    await admin("/spaces/hq/days", {"first": _date(clock, 60)})
    await admin("/spaces/hq/checkin", {"grace_minutes": 15})
    await admin("/groups", {"id": "founders", "name": "Founders"})
    await admin("/groups/founders/members", {"add": [names["ada"]]})
    await admin(f"/users/{names['bob']}/staff", {"staff_of": ["hq"]})
    await admin(f"/users/{names['eve']}/block", {})
    hook = {"url": "https://hooks.example.org/deskraft", "types": ["deskraft.booking.released"]}
    names["webhook"] = (await admin("/webhooks", hook))["id"]
    await admin(f"/webhooks/{names['webhook']}", {"state": "paused"}, "PATCH")
    names["kiosk"] = (await call.post("bob", "/spaces/hq/kiosks", {"name": "Lobby"}))["key"]
    names["feed"] = Path((await call.post("ada", "/me/calendars", {}))["url"]).stem
    await call.post("ada", "/me/favourites", {"seats": [{"space_id": "hq", "seat_id": "A1"}]}, "PUT")
    await call.post("ada", "/me/deputies", {"logins": ["bob"]}, "PUT")
    names["wanted"] = (await call.post("ada", "/bookings", _place(clock, "A1", 1)))["id"]
    names["moved"] = (await call.post("ada", "/bookings", _place(clock, "A2", 1, 12)))["id"]
    await call.post("ada", f"/bookings/{names['moved']}/move", {"seat_id": "A3"})
    weekly = {"date": names["day1"], "time": "16:00", "rrule": "FREQ=WEEKLY;COUNT=4"}
    await call.post("ada", "/series", {"space_id": "hq", "seat_id": "A4", **weekly})
    await call.post("bob", "/waitlist", _place(clock, "A1", 1))
    await call.post("bob", "/waitlist", _place(clock, "A3", 1, 12))
    await call.post("bob", "/bookings", _place(clock, "A5", 1) | {"guest": {"name": "A guest"}})


async def _use_version_2(call: Caller, clock: Clock) -> str:
    """Use the features of rules version 2, and return the TOTP secret of the user "cat"."""
    zones = {"zone_rules": [{"zone": "attic", "groups": [], "approval_minutes": 1440}]}
    await call.post(ADMIN_LOGIN, "/admin/spaces/hq", zones, "PATCH")
    await call.post("cat", "/bookings", _place(clock, "N1", 3))
    await call.post(ADMIN_LOGIN, "/admin/invitations", {"expires_in_days": 7, "groups": ["founders"]})
    await call.post(ADMIN_LOGIN, "/admin/service-accounts", {"login": "lobby"})
    text = {"language": "en", "kind": "confirmed", "opening": "{usual} The door code is 4711."}
    await call.post(ADMIN_LOGIN, "/admin/mail-texts", text, "PUT")
    await call.post(ADMIN_LOGIN, "/admin/keys/rotate", {"algorithm": "EdDSA"})
    token = {"name": "Lights", "scopes": ["bookings:read"], "expires_in_days": 90}
    call.access_tokens["token"] = (await call.post("ada", "/me/tokens", token))["token"]
    setup = await call.post("cat", "/me/factor-setup", {"kind": "totp", "password": PASSWORD})
    code = pyotp.TOTP(setup["secret"]).at(clock.now())
    await call.post("cat", "/me/factors", {"ticket": setup["ticket"], "name": "Phone", "code": code})
    await call.log_in("ada")  # Get an access token that is signed with the new key.
    return str(setup["secret"])


async def _begin_version_3(call: Caller, clock: Clock, names: dict[str, str]) -> None:
    """Create the first day's version 3 data: a meeting to be archived, passes that will expire, and a booking in progress on day ten."""
    await call.log_in(ADMIN_LOGIN)
    await call.post(ADMIN_LOGIN, "/admin/spaces", LOFT)
    for seat in PAID_SEATS:
        await call.post(ADMIN_LOGIN, "/admin/spaces/loft/seats", {"zone": "paid", **seat})
    rules = {
        "zone_rules": [{"zone": "paid", "groups": [], "passes_required": True}],
        "room_policy": {"longest_minutes": 180},
        "room_gap_minutes": 30,
    }
    await call.post(ADMIN_LOGIN, "/admin/spaces/loft", rules, "PATCH")
    expiring = {"expires_on": _date(clock, 5)}
    for grant in ({"unit": "day", "amount": 3, **expiring}, {"unit": "room_hour", "amount": 2.5}):
        await call.post(ADMIN_LOGIN, "/admin/passes", {"user_id": names["ada"], **grant})
    await call.post("ada", "/bookings", _place(clock, "P1", 1, 16, "loft"))
    names["archived_meeting"] = await _meet(call, clock, names)
    names["ended"] = (await call.post("ada", "/bookings", _long_stay(clock, "loft", "L2")))["id"]


def _long_stay(clock: Clock, space_id: str, seat_id: str) -> dict[str, Any]:
    """Return a booking that is in progress ten days from now."""
    hour_before = clock.now() + timedelta(days=10, hours=-1)
    start = hour_before.replace(minute=0, second=0, microsecond=0).isoformat()
    return {"space_id": space_id, "seat_id": seat_id, "starts_at": start, "slots": 8}


async def _meet(call: Caller, clock: Clock, names: dict[str, str]) -> str:
    attendees = [{"user_id": names["bob"]}, {"name": "A guest", "email": "guest@example.org"}]
    meeting = _place(clock, "M1", 1, 10, "loft") | {"subject": "Planning", "attendees": attendees}
    return str((await call.post("ada", "/bookings", meeting))["id"])


async def _use_version_3(call: Caller, clock: Clock, names: dict[str, str]) -> None:
    names["day3"] = _date(clock, 3)
    await call.post("ada", "/me/display-name", {"display_name": "Ада Лавлейс"}, "PUT")
    await call.post("bob", "/me/visibility", {"shown_to": "everybody"}, "PUT")
    await call.post("ada", "/me/colleagues", {"logins": ["bob"]}, "PUT")
    await call.post("ada", f"/bookings/{names['ended']}/end")
    names["meeting"] = await _meet(call, clock, names)
    await call.post(ADMIN_LOGIN, "/admin/passes", {"group_id": "founders", "unit": "day", "amount": 10})
    names["paid"] = (await call.post("ada", "/bookings", _place(clock, "P1", 2, 10, "loft")))["id"]
    await call.post("ada", "/bookings", _place(clock, "P1", 3, 10, "loft"))
    desk = {"seat_id": "L1", "user_id": names["ada"], "from": names["day1"]}
    assigned = await call.post(ADMIN_LOGIN, "/spaces/loft/assignments", desk)
    names["assignment"] = f"/spaces/loft/assignments/{assigned['id']}"
    await call.post("ada", f"{names['assignment']}/release", {"first": names["day1"]})
    await call.post("bob", "/bookings", _place(clock, "L1", 1, 14, "loft"))
    past = (clock.now() - timedelta(days=400)).date()
    table = f"seat_id,starts_at,ends_at,login\nL2,{past} 10:00,{past} 12:00,ada\n"
    history = {"what": "bookings", "space_id": "loft", "history": True, "csv": table}
    await call.post(ADMIN_LOGIN, "/admin/import", history)


async def _use_version_4(call: Caller, clock: Clock, names: dict[str, str]) -> None:
    await call.post(ADMIN_LOGIN, "/admin/settings", {"directory": "everyone"}, "PATCH")
    await call.post("bob", "/me/directory", {"listed": False}, "PUT")
    staff = "First name,Last name,Email,Team\nJo,March,march@example.org,Research\n"
    await call.post(ADMIN_LOGIN, "/admin/import", {"what": "people", "csv": staff})
    invited = await call.post(ADMIN_LOGIN, "/admin/invitations/people", {"by_mail": False})
    names["invitation"] = invited["items"][0]["code"]
    valid_until = _date(clock, 30)
    hours = {"user_id": names["ada"], "unit": "room_hour", "amount": 4, "valid_until": valid_until}
    await call.post(ADMIN_LOGIN, "/admin/passes", hours)
    weekly = _place(clock, "M1", 2, 14, "loft") | {"rrule": "FREQ=WEEKLY;COUNT=3", "subject": "Review"}
    names["meetings"] = (await call.post("ada", "/series", weekly))["id"]
    change = {"subject": "Retrospective", "attendees": [{"user_id": names["bob"]}]}
    changed = await call.post("ada", f"/series/{names['meetings']}", change, "PATCH")
    names["last_meeting"] = changed["items"][-1]["id"]
    inbox = await call.read("ada", "/me/inbox")
    await call.post("ada", "/me/inbox/read", {"index": inbox.answer["index"]})


async def _use_version_5(call: Caller, clock: Clock, names: dict[str, str]) -> None:
    await call.post(ADMIN_LOGIN, "/admin/settings", {"organisation": "Kanal Hub"}, "PATCH")
    await call.post(ADMIN_LOGIN, "/admin/spaces/loft", {"address": "1 Main Street"}, "PATCH")
    for team in ("Research", "Sales"):
        staff = f"Employee ID,Name,Email,Team\n17,Amy March,amy@example.org,{team}\n"
        await call.post(ADMIN_LOGIN, "/admin/import", {"what": "people", "csv": staff})
    weekly = _place(clock, "A6", 5) | {"rrule": "FREQ=WEEKLY;COUNT=2"}
    names["extended"] = (await call.post("ada", "/series", weekly))["id"]
    await call.post("ada", f"/series/{names['extended']}/extend", {"until": _date(clock, 30)})
    names["dan"] = (await call.post("", "/auth/register", {"login": "dan", "password": PASSWORD}))["id"]
    await call.log_in("dan")
    await call.post("dan", "/bookings", _place(clock, "A7", 5))


async def _use_version_10(call: Caller, clock: Clock, names: dict[str, str]) -> None:
    """Create a plan that has not started, and a deleted group that owes two days."""
    names["day20"], names["day21"] = _date(clock, 20), _date(clock, 21)
    plan = {"unit": "day", "amount": 5, "repeat": "monthly", "starts_on": names["day20"]}
    await call.post(ADMIN_LOGIN, "/admin/passes", {"user_id": names["ada"], **plan})
    await call.post(ADMIN_LOGIN, "/admin/groups", {"id": "lodgers", "name": "Lodgers"})
    await call.post(ADMIN_LOGIN, "/admin/groups/lodgers/members", {"add": [names["bob"]]})
    await call.post(ADMIN_LOGIN, "/admin/passes", {"group_id": "lodgers", **plan})
    for days in (20, 21):
        names["owed"] = (await call.post("bob", "/bookings", _place(clock, "P1", days, 10, "loft")))["id"]
    await call.post(ADMIN_LOGIN, "/admin/groups/lodgers", method="DELETE")


async def _begin_version_11(call: Caller, clock: Clock, names: dict[str, str]) -> None:
    """Open a space that charges, with two flat rates and a booking that is in progress on day ten."""
    await call.post(ADMIN_LOGIN, "/admin/spaces", ANNEX)
    await call.post(ADMIN_LOGIN, "/admin/spaces/annex", {"policy": {"passes_required": True}}, "PATCH")
    names["fay"] = (await call.post("", "/auth/register", {"login": "fay", "password": PASSWORD}))["id"]
    flat_rate = {"policies": [{"space_id": "annex", "policy": {"passes_required": False}}]}
    for login in ("bob", "fay"):
        await call.post(ADMIN_LOGIN, f"/admin/users/{names[login]}/limits", flat_rate)
    await call.post("bob", "/bookings", _place(clock, "X3", 5, 10, "annex"))
    names["running"] = (await call.post("bob", "/bookings", _long_stay(clock, "annex", "X1")))["id"]


async def _use_version_11(call: Caller, clock: Clock, names: dict[str, str]) -> None:
    """Move the running booking, replace the settings that reports on the past need, and set a last day."""
    names["week_ago"], names["yesterday"] = _date(clock, -7), _date(clock, -1)
    await call.post(ADMIN_LOGIN, f"/bookings/{names['running']}/move", {"seat_id": "X2"})
    await call.post(ADMIN_LOGIN, f"/admin/users/{names['fay']}/limits", {"policies": []})
    await call.post(ADMIN_LOGIN, f"/admin/users/{names['fay']}/last-day", {"last_day": names["day20"]})
    await call.post(ADMIN_LOGIN, "/admin/spaces/annex/seats/X3", {"retired": True}, "PATCH")
    change = {"slot_minutes": 15, "policy": {"passes_required": False}}
    await call.post(ADMIN_LOGIN, "/admin/spaces/annex", change, "PATCH")
