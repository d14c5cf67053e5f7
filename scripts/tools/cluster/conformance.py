"""Sends valid and invalid requests generated from `/openapi.json`, and validates the responses against that document.

schemathesis fetches the document from a node of a real cluster and generates requests from it: the examples, values at and just
beyond each schema's boundaries, random bodies, and sequences that follow the document's links.

**Checks.** There is no 5xx except the two documented 503s. Statuses, headers, bodies and media types match the document.
Invalid requests are rejected, and valid ones are not rejected as malformed. Protected operations reject anonymous callers.
`_checked` adds the checks that a schema cannot express.

**Guide.** Random ids would only produce 404s, so `Guide` puts the ids of real spaces, seats, bookings and users into outgoing
requests. It also redirects requests that would break the run to a disposable member, user, space or session; `_keep_from_harm`
lists each case with its reason.

**Roles.** Requests are sent as an administrator, as a user, anonymously ("nobody"), or as a "leaver": a user created for a
single request, for the operations that end sessions or delete accounts.

The seed determines everything except the cluster's timing. `scripts/conformance` runs this module as a longer campaign.
"""

import argparse
import asyncio
import contextlib
import itertools
import json
import random
import re
import sys
import tempfile
import time
import zlib
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Any, Literal, get_args

import requests
import schemathesis
from schemathesis.config import SchemathesisConfig
from schemathesis.engine import events, from_schema

from deskraft.statemachine.cluster.backups.model import LOCATION_PATTERN
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, running_cluster
from scripts.tools.ports import free_ports

Role = Literal["admin", "user", "nobody", "leaver"]
ROLES: tuple[Role, ...] = get_args(Role)

USER = {"login": "ada", "password": "a long pass phrase"}
ADMIN = {"login": ADMIN_LOGIN, "password": ADMIN_PASSWORD}
LEARNER = "n4"  # This member is never started. Membership operations are redirected to it.
MEMBERS = ("n1", "n2", "n3")
# Extra cluster.yml settings: allow webhooks to a closed port on this machine.
EXTRA = {"outbox": {"webhook_allow": ["127.0.0.1"]}}
TIMEOUT_SECONDS = 10.0
MAX_SHOWN = 12
PAGES = "/api/v1/auth/browser"  # The prefix of the cookie-based endpoints that the web page calls.
ENDING = r"^/api/v1/(me|me/password|me/sessions/\{session_id\}|auth/(logout|logout-everywhere|refresh))$"
# Statuses allowed for a schema-valid request. 422 covers violations that no schema can express (a time between
# slots, an unknown zone). The other error statuses depend on the cluster's current state.
ACCEPTED = ["2xx", "3xx", "401", "403", "404", "409", "410", "412", "421", "422", "429", "503"]
# Statuses allowed for an invalid request: the schemathesis defaults plus 413, because a body with more JSON
# values than its schema allows is rejected before it is parsed.
REJECTED = ["400", "401", "403", "404", "405", "406", "409", "413", "415", "422", "428", "429", "5xx"]
# Findings with this message are ignored: HTTP allows unknown header fields (RFC 9110, 5.1), so a node may accept them.
NO_FAULT = "in header - object with unexpected properties"

# Matches a server-generated id (UUIDv7).
_MADE = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}")


@dataclass(frozen=True)
class Plan:
    """The settings of one schemathesis run: the role, the examples per operation, the time limit and the phases to enable."""

    role: Role
    examples: int
    seconds: int
    phases: tuple[str, ...]
    paths: str = ""  # A regular expression for the paths to test. Empty means all paths.


@dataclass
class Report:
    """The results of a run: status counts per operation, and deduplicated findings."""

    statuses: dict[str, Counter[int]] = field(default_factory=lambda: defaultdict(Counter))
    findings: dict[tuple[str, str, str], str] = field(default_factory=dict)

    @property
    def requests(self) -> int:
        """Return the number of requests that got a response."""
        return sum(sum(counts.values()) for counts in self.statuses.values())

    @property
    def served(self) -> set[str]:
        """Return the operations that succeeded (status below 400) at least once."""
        return {name for name, counts in self.statuses.items() if any(status < 400 for status in counts)}

    def shown(self) -> str:
        """Format the findings for display, at most `MAX_SHOWN` of them."""
        rendered = [f"{' · '.join(key)}\n{text}" for key, text in self.findings.items()]
        return f"{len(rendered)} findings\n\n" + "\n\n".join(rendered[:MAX_SHOWN])


class Fixtures:
    """Real resources, created over HTTP, whose ids and values `Guide` substitutes into generated requests."""

    def __init__(self, url: str, folder: Path) -> None:
        self.url = url
        self.backups = folder / "backups"
        self._count = itertools.count()
        self._admin = self._log_in(ADMIN)
        self._post("/api/v1/auth/register", USER)
        self._ada = self._log_in(USER)
        page = {"Origin": url, "Deskraft-Page": "1"}
        answer = requests.post(url + PAGES, json=USER, headers=page, timeout=TIMEOUT_SECONDS)
        self.cookie = answer.headers["Set-Cookie"].partition(";")[0]
        me = requests.get(f"{url}/api/v1/me", headers=self._ada, timeout=TIMEOUT_SECONDS).json()
        root = requests.get(f"{url}/api/v1/me", headers=self._admin, timeout=TIMEOUT_SECONDS).json()
        self.protected = {me["id"], root["id"]}
        self.victims = [self._post("/api/v1/auth/register", self._somebody())["id"] for _ in range(3)]
        self.closed = [f"127.0.0.1:{port}" for port in free_ports(2)]
        hook = {"url": f"http://{self.closed[0]}/hook"}
        self.hooks = [self._post("/api/v1/admin/webhooks", hook, self._admin)["id"] for _ in range(3)]
        learner = {"id": LEARNER, "raft": self.closed[0], "api": self.closed[1]}
        self._post("/api/v1/cluster/members", learner, self._admin)
        self.ids = {role: self._made(token) for role, token in (("admin", self._admin), ("user", self._ada))}

    def _made(self, token: dict[str, str]) -> dict[str, list[str]]:
        """Create bookings, series and other resources for one user. Return usable values by path parameter name."""
        bookings = [self._post("/api/v1/bookings", self._wish(), token)["id"] for _ in range(6)]
        weekly = {"rrule": "FREQ=WEEKLY;COUNT=2", "seat_id": "A16"}
        series = [self._post("/api/v1/series", self._wish() | weekly, token)["id"] for _ in range(2)]
        taken = self._wish()
        somebody_else = self._ada if token is self._admin else self._admin
        self._post("/api/v1/bookings", taken, somebody_else)
        waiting = [self._post("/api/v1/waitlist", taken, token)["id"]]
        calendar = self._post("/api/v1/me/calendars", {}, token)
        secret = calendar["path"].removeprefix("/calendar/").removesuffix(".ics")
        # A regular user may not create a kiosk, and gets a placeholder id and key.
        kiosk = {"id": "none", "key": "none"}
        if token is self._admin:
            kiosk = self._post("/api/v1/spaces/hq/kiosks", {"name": "Lobby"}, token)
        return {
            "booking_id": bookings,
            "series_id": series,
            "waiting_id": waiting,
            "secret": [secret],
            "calendar_id": [calendar["id"]],
            "kiosk_id": [kiosk["id"]],
            "key": [kiosk["key"]],
            "user_id": self.victims,
            "login": [USER["login"]],
            "id": [LEARNER],
            "webhook_id": self.hooks,
            "sink_id": self.hooks,
            "space_id": ["hq"],
            "seat_id": ["A1", "A2"],
            "index": ["5"],
        }

    def leaver(self) -> tuple[dict[str, str], dict[str, Any]]:
        """Register and log in a user for a single request. Return the credentials and the tokens."""
        who = self._somebody()
        self._post("/api/v1/auth/register", who)
        return who, self._post("/api/v1/auth/login", who)

    def value(self, name: str) -> Any:
        """Return a value that the API is likely to accept for the named field, or None if the name is not recognized."""
        number = next(self._count)
        day, hour = date.today() + timedelta(days=66 + number // 9), 9 + number % 9
        match name:
            case "space_id" | "space":
                return "hq"
            case "seat_id" | "seat":
                return f"A{number % 8 + 1}"
            case "starts_at":
                return f"{day.isoformat()}T{hour:02}:00:00+03:00"
            case "ends_at":
                return f"{day.isoformat()}T{hour + 2:02}:00:00+03:00"
            case "date" | "first" | "last" | "from" | "to":
                return day.isoformat()
            case "time":
                return f"{hour:02}:00"
            case "opens":
                return "08:00"
            case "closes":
                return "21:00"
            case "slots":
                return 1
            case "timezone":
                return "Europe/Moscow"
            case "rrule":
                return "FREQ=WEEKLY;COUNT=2"
            case "moves_to":
                return ",".join(self.closed)
            case "login":
                return f"guest{number}"
            case "password" | "new_password":
                return USER["password"]
            case _:
                return None

    def _wish(self) -> dict[str, Any]:
        return {name: self.value(name) for name in ("space_id", "seat_id", "starts_at")}

    def _somebody(self) -> dict[str, str]:
        return {"login": f"leaver{next(self._count)}", "password": USER["password"]}

    def _log_in(self, who: dict[str, str]) -> dict[str, str]:
        return {"Authorization": f"Bearer {self._post('/api/v1/auth/login', who)['access_token']}"}

    def _post(self, path: str, body: Any, token: dict[str, str] | None = None) -> Any:
        answer = requests.post(self.url + path, json=body, headers=token, timeout=TIMEOUT_SECONDS)
        # The fuzzer's failed logins have triggered the rate limit for this address.
        if answer.status_code == 429:
            time.sleep(int(answer.headers["Retry-After"]) + 1)
            answer = requests.post(self.url + path, json=body, headers=token, timeout=TIMEOUT_SECONDS)
        assert answer.status_code in (200, 201), f"{path}: {answer.status_code} {answer.text}"
        return answer.json()


class Guide:
    """Rewrites generated requests before they are sent. Random choices are seeded from the request, so runs are reproducible."""

    def __init__(self, ground: Fixtures, role: Role) -> None:
        self._ground = ground
        self._role = role
        self._ids = ground.ids["user" if role in ("user", "nobody", "leaver") else "admin"]

    def before_call(self, context: Any, case: Any, kwargs: dict[str, Any]) -> None:
        """Rewrite the request in place. schemathesis calls this hook before sending each request."""
        rng = random.Random(
            zlib.crc32(repr((case.path, case.path_parameters, case.query, case.body)).encode())
        )
        positive = case.meta is None or case.meta.generation.mode.is_positive
        for name in case.path_parameters or {}:
            # Keep a server-generated id: it came from an earlier response, through an OpenAPI link.
            made = _MADE.fullmatch(str(case.path_parameters[name]))
            if name in self._ids and made is None and rng.random() < 0.8:
                case.path_parameters[name] = rng.choice(self._ids[name])
        if positive:
            if isinstance(case.body, dict) and rng.random() < 0.85:
                case.body = self._with_known_values(case.body, rng)
            for name in case.query or {}:
                given = self._ground.value(name)
                if given is not None and rng.random() < 0.85:
                    case.query[name] = given
            if "cursor" in (case.query or {}):
                # A random cursor would be rejected, and other tests cover pagination.
                del case.query["cursor"]
        elif _lacks_token(case) and "moves_to" in (case.query or {}):
            # A node parses the query first, so the request reaches the check of the token only with real addresses.
            case.query["moves_to"] = self._ground.value("moves_to")
        self._set_headers(case, rng, positive)
        self._keep_from_harm(case)
        if self._role == "leaver":
            self._be_a_leaver(case, rng, positive)

    def _with_known_values(self, body: dict[str, Any], rng: random.Random) -> dict[str, Any]:
        rendered = dict(body)
        for name, value in body.items():
            if isinstance(value, dict):
                rendered[name] = self._with_known_values(value, rng)
            elif isinstance(value, list):
                rendered[name] = [
                    self._with_known_values(each, rng) if isinstance(each, dict) else each for each in value
                ]
            elif value is not None and (given := self._ground.value(name)) is not None:
                rendered[name] = given
            elif name in ("booking_id", "from_booking_id") and value is not None:
                rendered[name] = rng.choice(self._ids["booking_id"])
        # `starts_at` is an alternative to `date` and `time`, so drop those.
        if rendered.get("starts_at") is not None:
            rendered = {name: value for name, value in rendered.items() if name not in ("date", "time")}
        return rendered

    def _set_headers(self, case: Any, rng: random.Random, positive: bool) -> None:
        headers = case.headers or {}
        index = str(headers.get("Deskraft-Min-Index", ""))
        if index.isascii() and index.isdigit() and len(index) <= 18 and rng.random() < 0.98:
            headers["Deskraft-Min-Index"] = (
                "1"  # A random index is never reached, so the request would wait until it times out.
            )
        key = headers.get("Idempotency-Key")
        valid = isinstance(key, str) and 0 < len(key) < 200 and key.isascii() and key.isprintable()
        # Usually make the key unique. Otherwise it may repeat an earlier key.
        if valid and rng.random() < 0.8:
            headers["Idempotency-Key"] = f"{str(key).strip() or 'k'}-{rng.getrandbits(32)}"
        if positive and case.path.startswith(PAGES) and rng.random() < 0.8:
            # Usually send the headers of this node's own web page. Otherwise the request looks cross-origin.
            headers.update({"Origin": self._ground.url, "Deskraft-Page": "1"})
            headers.update({"Cookie": self._ground.cookie} if self._role != "nobody" else {})
        if "If-Match" in headers and rng.random() < 0.5:
            headers["If-Match"] = "*"

    def _keep_from_harm(self, case: Any) -> None:
        """Redirect a request that would break the run, or reach a random address, to a disposable target."""
        path, named = case.path, case.path_parameters or {}
        body = case.body if isinstance(case.body, dict) else {}
        if path.startswith("/api/v1/cluster/members/") and named.get("id") in MEMBERS:
            named["id"] = LEARNER  # Removing or replacing a real member would stop that node.
        if path == "/api/v1/cluster/members":
            for name, closed in zip(("raft", "api"), self._ground.closed, strict=True):
                if isinstance(body.get(name), str):
                    body[name] = closed  # Nodes connect to new members, so never use a random address.
        if isinstance(body.get("url"), str):
            body["url"] = (
                f"http://{self._ground.closed[0]}/hook"  # Nodes deliver webhooks, so never use a random URL.
            )
        if isinstance(body.get("issuer"), str):
            # A node contacts the issuer when it is saved, so never use a random URL.
            body["issuer"] = f"http://{self._ground.closed[0]}"
        schedule = body.get("backups")
        if isinstance(schedule, dict) and re.match(LOCATION_PATTERN, str(schedule.get("folder"))):
            # Nodes write backups to this folder, so never use a random path.
            schedule["folder"] = str(self._ground.backups)
        if path == "/api/v1/events" and not {"after", "limit"} & set(case.query or {}):
            # Without a limit, the event stream would never end.
            case.query = {**(case.query or {}), "limit": 5}
        if path == "/api/v1/cluster/transfer" and isinstance(body.get("to"), str):
            body["to"] = MEMBERS[len(body["to"]) % 3]
        if path.startswith("/api/v1/admin/users/") and named.get("user_id") in self._ground.protected:
            # Blocking or demoting the accounts that send the requests would break the run.
            named["user_id"] = self._ground.victims[0]
        if path.startswith("/api/v1/admin/spaces/") and case.method != "GET" and "space_id" in named:
            # Retiring the main space or changing its slot length would leave nothing to book.
            named["space_id"] = "neva"
        login = body.get("login")
        if path in ("/api/v1/auth/login", PAGES) and isinstance(login, str):
            known = login.strip().casefold() in (ADMIN["login"], USER["login"])
            if known and body != ADMIN:  # Wrong passwords would get the run's own logins rate-limited (429).
                body.update(USER)

    def _be_a_leaver(self, case: Any, rng: random.Random, positive: bool) -> None:
        if _lacks_token(case):
            return
        who, tokens = self._ground.leaver()
        case.headers = {**(case.headers or {}), "Authorization": f"Bearer {tokens['access_token']}"}
        if positive and isinstance(case.body, dict) and rng.random() < 0.8:
            right = {"old_password": who["password"], "password": who["password"]}
            right |= {"refresh_token": tokens["refresh_token"], "new_password": "another pass phrase"}
            case.body = {name: right.get(name, value) for name, value in case.body.items()}
        if "session_id" in (case.path_parameters or {}) and rng.random() < 0.8:
            case.path_parameters["session_id"] = tokens["refresh_token"].partition(".")[0]


def _lacks_token(case: Any) -> bool:
    """Return whether the request tests the refusal of a missing or invalid token."""
    return case.meta is not None and getattr(case.meta.phase.data, "parameter", None) == "Authorization"


def _closed(text: str) -> dict[str, Any]:
    """Parse the document so that it allows only the values and the error codes that it lists."""
    document: dict[str, Any] = json.loads(text.replace('"x-extensible-enum"', '"enum"'))
    examples = document["components"]["examples"]
    for operations in document["paths"].values():
        for operation in operations.values():
            for response in operation["responses"].values():
                if content := response.get("content", {}).get("application/problem+json"):
                    types = [examples[code]["value"]["type"] for code in content["examples"]]
                    content["schema"] = {
                        "allOf": [content["schema"], {"properties": {"type": {"enum": types}}}]
                    }
    return document


def explore(url: str, ground: Fixtures, plan: Plan, seed: int) -> Report:
    """Run schemathesis against one node in the plan's role, and return the report."""
    text = requests.get(f"{url}/openapi.json", timeout=30).text
    whole = schemathesis.openapi.from_dict(_closed(text), config=_config(plan, seed))
    # The document's relative server URL is resolved against this location.
    whole.location = f"{url}/openapi.json"
    if plan.role == "leaver":
        schema = whole.include(path_regex=ENDING)
    else:
        # Only the "leaver" role deletes its account or changes its password; any other role would be locked out.
        # Logging out is harmless, because schemathesis logs in again.
        schema = whole.exclude(path="/api/v1/me", method="DELETE").exclude(path="/api/v1/me/password")
    if plan.paths:
        schema = schema.include(path_regex=plan.paths)
    report = Report()
    with _guided(Guide(ground, plan.role)):
        for event in from_schema(schema).execute():
            if isinstance(event, events.NonFatalError | events.FatalError):
                rendered = (
                    event.info.format() if isinstance(event, events.NonFatalError) else repr(event.exception)
                )
                report.findings["schemathesis", type(event).__name__, plan.role] = rendered[:2000]
            elif isinstance(event, events.ScenarioFinished):
                _take(report, event.recorder, plan.role)
    return report


def _config(plan: Plan, seed: int) -> SchemathesisConfig:
    who = {"admin": ADMIN, "user": USER}.get(plan.role)
    log_in = {"path": "/api/v1/auth/login", "payload": who, "extract_selector": "/access_token"}
    phases = {
        name: {"enabled": name in plan.phases} for name in ("examples", "coverage", "fuzzing", "stateful")
    }
    return SchemathesisConfig.from_dict(
        {
            "seed": seed,
            "max-time": plan.seconds,
            "suppress-health-check": ["all"],
            "continue-on-failure": True,
            "request-timeout": TIMEOUT_SECONDS,
            "generation": {"max-examples": plan.examples, "no-shrink": True, "database": "none"},
            # Secrets need no masking, because the cluster is temporary.
            "output": {"sanitization": {"enabled": False}},
            "cache": {"enabled": False},
            "phases": phases,
            "checks": {
                "not_a_server_error": {"expected-statuses": ["2xx", "3xx", "4xx", "503"]},
                "positive_data_acceptance": {"expected-statuses": ACCEPTED},
                "negative_data_rejection": {"expected-statuses": REJECTED},
                "ignored_auth": {"enabled": who is not None},
            },
            **({"auth": {"dynamic": {"openapi": {"bearer": log_in}}}} if who is not None else {}),
        }
    )


@contextlib.contextmanager
def _guided(guide: Guide) -> Iterator[None]:
    """Register the guide's hook for the duration of the block. schemathesis supports this hook only process-wide."""

    def before_call(context: Any, case: Any, kwargs: dict[str, Any]) -> None:
        guide.before_call(context, case, kwargs)

    schemathesis.hook(before_call)
    try:
        yield
    finally:
        schemathesis.hooks.unregister(before_call)


def _take(report: Report, recorder: Any, role: Role) -> None:
    for case_id, interaction in recorder.interactions.items():
        response, name = interaction.response, recorder.cases[case_id].value.operation.label
        if response is None:
            report.findings[name, "no answer", role] = repr(interaction.request)[:500]
            continue
        report.statuses[name][response.status_code] += 1
        for fault in _checked(response):
            report.findings.setdefault(
                (name, fault, role), f"{interaction.request.uri}\n{response.text[:800]}"
            )
        for check in recorder.checks.get(case_id, ()):
            if check.failure_info is None or NO_FAULT in check.failure_info.failure.message:
                continue
            failure = check.failure_info.failure
            head = (failure.message or failure.title).splitlines()[0][:160]
            text = f"{check.failure_info.code_sample}\n{failure.message[:800]}\n-> {response.text[:800]}"
            report.findings.setdefault((name, f"{check.name}: {head} ({response.status_code})", role), text)


def _checked(response: Any) -> Iterator[str]:
    """Yield the response's violations of rules that the OpenAPI schemas cannot express."""
    headers = {name.lower(): values[0] for name, values in response.headers.items()}
    if not headers.get("deskraft-index", "").isdigit():
        yield "no Deskraft-Index"
    if response.status_code in (429, 503) and not headers.get("retry-after", "").isdigit():
        yield "no Retry-After"
    if headers.get("content-type", "").startswith("application/problem+json"):
        problem = response.json()
        if problem["status"] != response.status_code:
            yield "the problem has another status"


# --- Command-line campaign ----------------------------------------------------------------------------------


async def campaign(seed: int, minutes: float, examples: int) -> int:
    """Test all roles for `minutes`, with the next seed in each round. Return 1 if there were findings or no requests, else 0."""
    reports: list[Report] = []
    with tempfile.TemporaryDirectory() as folder:
        async with running_cluster(Path(folder), extra=EXTRA) as cluster:
            ground = await asyncio.to_thread(Fixtures, cluster["n1"].url, cluster.folder)
            ends_at = time.monotonic() + minutes * 60
            for number in itertools.count():
                for role in ROLES:
                    seconds = int(min(ends_at - time.monotonic(), minutes * 15))
                    if seconds < 1:
                        break
                    # Single-use accounts have no follow-up requests, so skip their stateful phase.
                    more = () if role == "leaver" else ("stateful",)
                    plan = Plan(role, examples, seconds, ("examples", "coverage", "fuzzing", *more))
                    url = cluster[MEMBERS[number % 3]].url
                    report = await asyncio.to_thread(explore, url, ground, plan, seed + number)
                    reports.append(report)
                    print(
                        f"{datetime.now(UTC):%H:%M:%S} seed {seed + number} {role}: {report.requests} requests, "
                        f"{len(report.served)} calls served, {len(report.findings)} findings",
                        flush=True,
                    )
                    if report.findings:
                        print(report.shown(), flush=True)
                if time.monotonic() >= ends_at - 1:
                    break
            cluster.assert_no_traceback()
            await cluster.wait_until_equal()
    found = sum(len(report.findings) for report in reports)
    asked = sum(report.requests for report in reports)
    word = "violated" if found else "ok" if asked else "nothing was asked"
    print(f"verdict: {word}: {asked} requests, {found} findings, first seed {seed}")
    return 1 if found or not asked else 0


def main() -> int:
    """Parse the command line, run the campaign, and return the exit status."""
    parser = argparse.ArgumentParser(
        prog="scripts/conformance",
        description="Send valid and invalid requests to a real three-node cluster, and check the responses against its OpenAPI document.",
    )
    parser.add_argument("--minutes", type=float, default=10.0, help="how many minutes to run (default 10)")
    parser.add_argument(
        "--seed",
        type=int,
        default=random.randrange(1 << 30),
        help="the seed of the first round (default: random)",
    )
    parser.add_argument(
        "--examples", type=int, default=8, help="random requests for each call, role and round (default 8)"
    )
    chosen = parser.parse_args()
    print(f"seed {chosen.seed}", flush=True)
    return asyncio.run(campaign(chosen.seed, chosen.minutes, chosen.examples))


if __name__ == "__main__":
    sys.exit(main())
