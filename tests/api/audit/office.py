"""A coworking on an in-memory node: its set-up, its clock, its public reads, and what its staff remember."""

from collections import Counter, defaultdict
from datetime import date, datetime, time, timedelta
from zoneinfo import ZoneInfo

from tests.api.invariants.cluster import Cluster

ZONE = ZoneInfo("Europe/Moscow")
ADMIN = "admin"
PEOPLE = ("ann", "bob", "cat", "dan")
COMPANY, CLUB = "acme", "club"  # The company buys passes. The club's members may have a flat rate.
DESKS, ROOM = ("A1", "A2", "A3"), "B1"
NEEDS_APPROVAL = "A3"
WEEKDAYS = (1, 3)  # Everybody books Tuesdays and Thursdays, so that actions meet.
FIRST_DAY = date(2027, 1, 11)
HORIZON = FIRST_DAY + timedelta(300)  # Nothing is booked or sold for a later date.
SPACE = "admin/spaces/hq"
LIVE = ("confirmed", "requested")
ROUNDING = 0.02  # The API rounds hours to two decimals.
DAY, HOUR = timedelta(days=1), timedelta(hours=1)


def at(day, hour, minute=0):
    return datetime.combine(day, time(hour, minute), ZONE)


def span_of(item):
    return datetime.fromisoformat(item["starts_at"]), datetime.fromisoformat(item["ends_at"])


def date_of(item):
    return date.fromisoformat(item["starts_at"][:10])


def is_assigned(desk, day):
    """Return whether a date is one of a fixed desk's, released or not."""
    is_within = desk["from"] <= str(day) <= (desk["until"] or str(date.max))
    return is_within and ("mon", "tue", "wed", "thu", "fri", "sat", "sun")[day.weekday()] in desk["weekdays"]


class Office:
    def __init__(self, random):
        self.now = at(FIRST_DAY, 7)
        self.cluster = Cluster(int(self.now.timestamp()) // 60)
        self.ids = self.cluster.ids
        self.log = []  # The writes and their answers, for a person who reads a failure.
        self.reached = Counter()
        self.exceptions = Counter()  # How often each exception to a property was used.
        self.violations = {}  # The first violation of each check.
        self._answers = {}

        self.by_hour = random.random() < 0.7
        self.desk_unit = "desk_hour" if self.by_hour else "day"
        self.charges_rooms = random.random() < 0.25  # Whether the room costs passes despite a flat rate.
        self.grace_minutes = random.choice((0, 0, 120))

        self.people = list(PEOPLE)  # Without those who were deleted.
        self.files = []  # The files that were imported, oldest first.
        self.givers = {}  # By a booking's id, the people who handed it over.
        self.of_deleted = []  # Deleted people, with the begun bookings that had been handed over to them.
        self.unpaid = {}  # What each booking had paid, if it lacked passes at the last look before its start.
        self.last_days_told = {}  # By login, the last day that an administrator has set.
        self.disrupted = defaultdict(set)  # By date, the seats that were closed or out of service.
        self._open()

    def _open(self):
        for space in self.read("spaces")["items"]:
            if space["id"] != "hq":
                self._set_up("DELETE", f"admin/spaces/{space['id']}")
        self.cluster.note_time_zones()
        for group in COMPANY, CLUB:
            self._set_up("POST", "admin/groups", {"id": group, "name": group})
        self._set_up("PATCH", f"{SPACE}/seats/{ROOM}", {"kind": "room", "capacity": 4, "zone": "rooms"})
        self._set_up("PATCH", f"{SPACE}/seats/{NEEDS_APPROVAL}", {"zone": "quiet"})
        zones = [{"zone": "quiet", "groups": [], "approval_minutes": 5 * 24 * 60}]
        if self.charges_rooms:
            zones.append({"zone": "rooms", "groups": [], "passes_required": True})
        policy = {"passes_required": True, "desks_by_hour": self.by_hour}
        self._set_up("PATCH", SPACE, {"policy": policy, "zone_rules": zones})
        self._set_up("POST", f"{SPACE}/checkin", {"grace_minutes": self.grace_minutes})
        for login in PEOPLE:
            self.cluster.register(login)
            self._set_up("PUT", "me/visibility", {"shown_to": "everybody"}, login)
        self.kiosk = self._set_up("POST", "spaces/hq/kiosks", {"name": "Entrance", "initials": True})["key"]
        self.space_feed = self._set_up("POST", "me/calendars", {"space_id": "hq", "names": True})["path"]
        self.log = [
            f"by hour: {self.by_hour}, rooms charged: {self.charges_rooms}, grace: {self.grace_minutes}"
        ]

    def _set_up(self, method, path, body=None, by=ADMIN):
        answer = self.send(method, path, body, by)
        assert answer.ok, answer
        return answer.body

    def require(self, holds, check, details):
        if not holds:
            self.violations.setdefault(check, f"{self.now:%a %d %b %H:%M}: {details}")

    def excuses(self, exception, applies):
        """Count a use of an exception to a property, and return `applies`."""
        self.exceptions[exception] += bool(applies)
        return applies

    @property
    def today(self):
        return self.now.date()

    def coming_dates(self):
        """Return the next dates on which people book, from today on."""
        return [day for ahead in range(49) if (day := self.today + ahead * DAY).weekday() in WEEKDAYS]

    def go_to(self, moment):
        """Move the clock through every timer on the way, as a running cluster does."""
        minute = int(moment.timestamp()) // 60
        while (due := self.cluster.next_timer()) is not None and due <= minute:
            self.cluster.set_clock(max(due, self.cluster.now))
        self.cluster.set_clock(minute)
        self.now = moment
        self._answers.clear()

    def send(self, method, path, body=None, by=ADMIN, headers=None):
        answer = self.cluster.request(by, method, f"/api/v1/{path}", body, headers)
        assert answer.code != "invalid-body", (path, body, answer)
        self.cluster.finish_deferred_work()
        self._answers.clear()
        line = f"{self.now:%a %d %b %H:%M} {by}: {method} {path} {body or ''} -> {answer.code}"
        for login in PEOPLE:
            line = line.replace(self.ids.get(login, login), login)
        self.log.append(line)
        return answer

    def change(self, method, path, body, if_affected):
        """Send a change of the space, and consent to what it affects."""
        answer = self.send(method, path, body)
        if answer.code != "affected-changed":
            return answer
        consent = {"affected_token": answer.body["affected"]["token"], "if_affected": if_affected}
        return self.send(method, path, body | consent)

    def read(self, path, by=ADMIN):
        """Return the answer to a read, which is sent once between two changes."""
        if (path, by) not in self._answers:
            answer = self.cluster.request(by, "GET", path if path[0] == "/" else f"/api/v1/{path}")
            assert answer.ok, (path, answer)
            self._answers[path, by] = answer.body
        return self._answers[path, by]

    def profile(self, login):
        profile = next(each for each in self.read("admin/users")["items"] if each["id"] == self.ids[login])
        if profile["blocked_at"]:
            self.cluster.drop_session(login)
        return profile

    def is_blocked(self, login):
        return bool(self.profile(login)["blocked_at"])

    def is_gone_on(self, login, day):
        return (self.profile(login).get("last_day") or str(date.max)) < str(day)

    def reader(self, login):
        """Return who acts for a person: staff do so for a blocked one."""
        return ADMIN if self.is_blocked(login) else login

    def is_in(self, login, group):
        return any(each["id"] == group for each in self.profile(login).get("groups", ()))

    def books_without_passes(self, login):
        """Return whether a person's limits waive passes. Their own limits go before the club's."""
        own = [each["policy"] for each in self.profile(login).get("limits", {}).get("policies", ())]
        of_club = [
            each["policy"] for each in self.read(SPACE)["space"]["group_policies"] if self.is_in(login, CLUB)
        ]
        chosen = [each for each in own + of_club if "passes_required" not in each.get("inherited", {})]
        return bool(chosen) and not chosen[0]["passes_required"]

    def bookings(self, login, query="when=upcoming", *, everywhere=False):
        """Return a person's own list of bookings, in the main space unless `everywhere` is set."""
        path = f"admin/users/{self.ids[login]}/bookings" if self.is_blocked(login) else "bookings"
        page = self.read(f"{path}?limit=200&{query}", self.reader(login))
        assert page["next"] is None
        own = [each for each in page["items"] if each["user_id"] == self.ids[login]]
        return [each for each in own if everywhere or each["space_id"] == "hq"]

    def live_bookings(self):
        """Return everybody's coming and running bookings with their owners, earliest first."""
        owned = [(login, each) for login in self.people for each in self.bookings(login)]
        live = [(login, each) for login, each in owned if each["status"] in LIVE]
        return sorted(live, key=lambda pair: (pair[1]["starts_at"], pair[1]["seat_id"]))

    def fixed_desks(self):
        return self.read("spaces/hq/assignments")["items"]

    def balances(self):
        return self.read("admin/passes?limit=200")["items"]

    def report(self, first, last):
        """Return Month's end for these dates: its total, and its rows by login, group or kind."""
        view = self.read(f"admin/reports/people?from={first}&to={last}")
        return view["total"], {holder_of(row) or row["kind"]: row for row in view["rows"]}


def holder_of(item):
    """Return the login or the group's id in a row, a balance or a fixed desk."""
    if item.get("group"):
        return item["group"]["id"]
    return item["user"] and item["user"]["login"]
