"""Browser tests of the cluster screen: the public view, a node failure, and administrator actions."""

import re
from itertools import count

import pytest
from playwright.async_api import Locator, Page, Route

from deskraft import AsyncClient
from deskraft.wire.expiries import AUTHORITY_SETTING, NEW_AUTHORITY_PAGE, RENEWAL_PAGE
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster
from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.pages import Scheme, assert_accessible, assert_no_sideways_scroll, goto_as

READINGS = "import(document.querySelector('script[src*=\"app.js\"]').src.replace('app.js', 'screens/cluster/readings.js'))"
BEFORE = 'deskraft_http_request_seconds_count{route="/book"} 10\n'
AFTER = """\
deskraft_http_request_seconds_bucket{route="/book",le="0.1"} 10
deskraft_http_request_seconds_bucket{route="/book",le="0.2"} 20
deskraft_http_request_seconds_bucket{route="/book",le="+Inf"} 20
deskraft_http_request_seconds_count{route="/book"} 30
deskraft_http_request_seconds_count{route="/api/v1/cluster"} 999
"""


def member(page: Page, node_id: str) -> Locator:
    return page.locator(f"[data-member={node_id}]")


async def test_request_rate_and_p95_are_computed_from_counters(unbundled: Node, open_page: OpenPage) -> None:
    """20 requests in 4 s, half within 0.1 s and all within 0.2 s, give a p95 of 0.19 s. Counters reset by a restart give no reading."""
    page = await open_page(str(unbundled.client.make_url("/")))
    reckoned = await page.evaluate(
        f"""async ([before, after]) => {{
            const {{ counters, load }} = await {READINGS};
            const [one, other] = [before, after].map(counters);
            return [load(one, other, 4), load(other, one, 4), load(other, other, 2)];
        }}""",
        [BEFORE, AFTER],
    )
    assert reckoned[0] == {"perSecond": 5, "milliseconds": pytest.approx(190)}
    assert reckoned[1:] == [
        {"perSecond": None, "milliseconds": None},
        {"perSecond": 0, "milliseconds": None},
    ]


@pytest.mark.parametrize(
    ("language", "device", "scheme"),
    [pytest.param("ru", "desktop", "light", marks=pytest.mark.nightly), ("en", "phone", "dark")],
)
async def test_anonymous_visitor_sees_cluster_health_without_actions(
    cluster: ProcessCluster, open_page: OpenPage, language: str, device: str, scheme: Scheme
) -> None:
    node = await cluster.wait_for_leader()
    page = await open_page(f"{node.url}/#/cluster", language=language, device=device, scheme=scheme)
    await expect(page.locator("[data-health=well]")).to_be_visible()
    await expect(page.locator("[data-copies=equal]")).to_be_visible()
    # Leadership may have changed since `wait_for_leader`.
    leader = page.locator("[data-member] [data-role=leader]")
    await expect(leader).to_have_text("лидер" if language == "ru" else "leader")
    await expect(page.locator(".health")).to_be_in_viewport(ratio=1)
    await expect(page.locator(".members li").first).to_be_in_viewport()
    await expect(page.locator(".ring [data-link=healthy]")).to_have_count(3)
    looks = await page.locator(".ring line").evaluate_all(
        "(all) => all.map((line) => getComputedStyle(line)).map((style) => style.stroke + style.strokeWidth)"
    )
    assert len(set(looks)) == 1, "the link between the followers looks like the leader's links"
    await expect(member(page, node.id)).to_contain_text(re.compile(r"(Term|Терм)\d+(Commit|Индекс)\D+\d+"))
    internals = re.compile("rules|правила", re.IGNORECASE)
    assert not internals.search(await page.locator("main").inner_text())
    await page.locator(".cluster-internals summary").click()
    await expect(page.locator(".cluster-internals")).to_contain_text(
        "правила 1" if language == "ru" else "rules 1", use_inner_text=True
    )
    await expect(page.locator(".members button:visible")).to_have_count(0)
    await assert_no_sideways_scroll(page)
    await assert_accessible(page)


async def test_chart_appears_only_when_it_has_a_line(cluster: ProcessCluster, open_page: OpenPage) -> None:
    """The nodes first serve nothing, and then requests without a latency histogram."""
    page = await open_page(next(iter(cluster)).url)
    totals = count(step=0)

    async def metrics(route: Route) -> None:
        await route.fulfill(body=f'deskraft_http_request_seconds_count{{route="/book"}} {next(totals)}\n')

    await page.route("**/metrics", metrics)
    await page.evaluate("location.hash = '#/cluster'")
    await expect(page.locator(".cluster-load .line").first).to_have_attribute("d", re.compile("L"))
    assert await page.locator(":is(.sparkline, .cluster-load):visible").count() == 0
    totals = count(step=10)
    await expect(page.locator(".cluster-load .reading:visible")).to_have_text([re.compile("Requests/s")])


async def test_cluster_view_is_accessible_while_metrics_load(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    page = await open_page(next(iter(cluster)).url)

    async def swallow(_: Route) -> None:
        """Leave the request pending forever."""

    await page.route("**/metrics", swallow)
    await page.evaluate("location.hash = '#/cluster'")
    await expect(page.locator(".ring")).to_have_attribute("aria-label", "Checking the nodes…")
    await assert_accessible(page)


async def test_alarms_are_shown_although_the_logs_match(cluster: ProcessCluster, open_page: OpenPage) -> None:
    page = await open_page(next(iter(cluster)).url)
    verdict = {"state": "unavailable", "may_fail": 0, "problems": [], "clock_alarm": "writes are paused"}
    await page.route("**/api/v1/cluster/verdict", lambda route: route.fulfill(json=verdict))
    await page.evaluate("location.hash = '#/cluster'")
    await expect(page.locator("[data-health=down]")).to_contain_text("have jumped far ahead")
    verdict.update(clock_alarm="", condition={"low_disks": 2, "disks_full": True})
    await expect(page.locator("[data-health=down]")).to_contain_text("disk space: 2. The disks are full")
    problems = [{"node_id": node_id, "kind": "link"} for node_id in ("n2", "n3")]
    verdict.update(state="degraded", condition=None, problems=problems, voters_up=3, majority=2)
    await expect(page.locator("[data-health=worn]")).to_contain_text("is broken: n2, n3. The next failure")
    verdict.update(problems=[], leader_losses=4)
    await expect(page.locator("[data-health=worn]")).to_contain_text(
        "in the last minute: 4. The next failure"
    )
    verdict.update(state="inconsistent", clock_alarm="", disagreement="n1 against n2")
    await expect(page.locator("[data-health=down]")).to_contain_text("The nodes disagree")
    await expect(page.locator("[data-copies=differ]")).to_be_visible()


async def test_expiries_and_slow_lines_of_all_nodes_are_combined(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The leader's verdict reports neither."""
    leader = await cluster.wait_for_leader()
    first, second = sorted(node.id for node in cluster if node is not leader)
    healthy = {"state": "healthy", "may_fail": 1, "problems": [], "voters_up": 3, "majority": 2}
    verdicts = {node.id: dict(healthy) for node in cluster}
    page = await open_page(leader.url)

    async def answer(route: Route) -> None:
        (node_id,) = [node.id for node in cluster if route.request.url.startswith(f"{node.url}/")]
        await route.fulfill(json=verdicts[node_id])

    def report(node_id: str, setting: str, *, has_expired: bool) -> None:
        expiry = {"node_id": node_id, "setting": setting, "ends_at": "2028-02-05T09:30:00Z"}
        verdicts[node_id]["expiries"] = [expiry | {"has_expired": has_expired}]

    for node_id in (first, second):
        report(node_id, "peer_tls", has_expired=False)
    await page.route("**/api/v1/cluster/verdict", answer)
    await page.evaluate("location.hash = '#/cluster'")
    warnings = page.locator(".cluster-expiries p")
    await expect(warnings).to_contain_text(
        [f"{first}, {second}: the certificate expires on 5 Feb 2028, 12:30"]
    )
    await expect(warnings).to_contain_text(RENEWAL_PAGE)
    await expect(page.locator("[data-health=well]")).to_be_visible()

    verdicts[first]["expiries"] = []
    report(second, AUTHORITY_SETTING, has_expired=True)
    await expect(warnings).to_have_text(
        [re.compile(f"^{second}: .*authority expired .*{NEW_AUTHORITY_PAGE}")]
    )
    await expect(page.locator("[data-health=worn]")).to_be_visible()
    await assert_accessible(page)

    verdicts[second] = healthy | {
        "state": "degraded",
        "may_fail": 0,
        "problems": [{"node_id": leader.id, "kind": "slow-link"}],
        "condition": {"slow_lines": [leader.id]},
    }
    await expect(warnings).to_have_count(0)
    await expect(page.locator("[data-health=worn]")).to_contain_text(f"520 ms: {leader.id}. The next failure")


def status_of(node_id: str, term: int, leader_id: str | None, index: int, matches: dict[str, int]) -> dict:
    """Return a node's status. It reaches the nodes in `matches`, and a leader has their match indexes."""
    leads = node_id == leader_id
    members = [
        {"id": id_, "api": id_, "url": "", "versions": [], "reachable": id_ in matches or id_ == node_id}
        | {"match_index": matches.get(id_, index if id_ == node_id else 0) if leads else None}
        for id_ in ("n1", "n2", "n3")
    ]
    role = "leader" if leads else "follower"
    status = {"node_id": node_id, "role": role, "leader_id": leader_id, "term": term, "members": members}
    return status | {"commit_index": index, "applied_index": index}


async def test_lag_is_true_and_only_a_lasting_one_counts_as_behind(
    unbundled: Node, open_page: OpenPage
) -> None:
    """n1 leads term 2 at entry 717. Each case gives n3's own status, and the leader's match index for it."""
    page = await open_page(str(unbundled.client.make_url("/")))
    cases = {
        "cut off": (status_of("n3", 1, None, 716, {}), {}, [1, True]),
        "deposed": (status_of("n3", 1, "n3", 716, {}), {"n3": 0}, [1, True]),
        "follows a deposed leader": (status_of("n3", 1, "n2", 716, {"n2": 0}), {}, [1, True]),
        "fetches a snapshot": (status_of("n3", 2, "n1", 17, {"n1": 0}), {"n3": 0}, [700, True]),
        "under load": (status_of("n3", 2, "n1", 715, {"n1": 0}), {"n3": 715}, [2, False]),
        "answered earlier": (status_of("n3", 2, "n1", 715, {"n1": 0}), {"n3": 717}, [0, False]),
        "down since the election": (None, {"n3": 0}, [None, False]),
    }
    for name, (own, matches, expected) in cases.items():
        answers = {"n1": status_of("n1", 2, "n1", 717, {"n2": 717} | matches)} | ({"n3": own} if own else {})
        shown = await page.evaluate(
            f"async (answers) => (await {READINGS}).picture(answers, 700).members[2]", answers
        )
        assert [shown["lag"], shown["isBehind"]] == expected, name


async def test_cut_off_node_that_answers_is_shown_as_lagging_and_its_snapshot_is_listed(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    statuses = {
        "n1": status_of("n1", 2, "n1", 717, {"n2": 717}),
        "n2": status_of("n2", 2, "n1", 717, {"n1": 0}),
        "n3": status_of("n3", 1, None, 716, {}),
    }
    verdict = {"state": "degraded", "may_fail": 0, "problems": [{"node_id": "n3", "kind": "down"}]}
    kinds = {"n1": ["of-a-later-release", "started"], "n2": ["started"], "n3": ["snapshot", "started"]}
    page = await open_page(cluster["n1"].url)

    async def answer(route: Route) -> None:
        (node_id,) = [node.id for node in cluster if route.request.url.startswith(f"{node.url}/")]
        members = [each | {"url": cluster[each["id"]].url} for each in statuses[node_id]["members"]]
        items = [
            {"at": "2026-11-22T16:20:03Z", "kind": kind, "member_id": node_id} for kind in kinds[node_id]
        ]
        bodies = {
            "cluster": statuses[node_id] | {"members": members},
            "verdict": verdict,
            "716": {"digest": "equal"},
            "sightings": {"node_id": node_id, "items": items},
        }
        await route.fulfill(json=bodies[route.request.url.rpartition("/")[2]])

    await page.route(re.compile("/api/v1/cluster"), answer)
    await page.evaluate("location.hash = '#/cluster'")
    await expect(page.locator(".health")).to_contain_text("Cut off from the leader: n3.")
    await expect(page.locator("[data-copies=behind]")).to_have_text("lagging: n3the same up to entry 716")
    await expect(member(page, "n3").locator(".lag:visible b")).to_have_text(["—", "1", "716", "1 entry"])
    await expect(member(page, "n2").locator(".lag:visible b")).to_have_text(["—", "2", "717", "none"])
    await expect(page.locator(".members p.warn:visible")).to_have_text(
        ["Responds, but is cut off from the leader"]
    )
    await expect(page.locator(".sightings span")).to_have_text(["n3 caught up by a snapshot", "n1 started"])
    await assert_accessible(page)


async def test_screen_reloads_once_for_each_new_member_although_it_is_in_use(
    cluster: ProcessCluster, open_page: OpenPage, closed_port: int
) -> None:
    """The second round repeats a rehearsal: the same node joins after the page was loaded without it."""
    page = await open_page("about:blank", errors_allowed=("Content Security Policy",))
    loads = []
    page.on("load", loads.append)
    await page.goto(f"{cluster.urls[0]}/#/cluster")
    address = f"127.0.0.1:{closed_port}"
    async with AsyncClient(cluster.urls) as client:
        await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        for _ in range(2):
            await expect(page.locator("li[data-member]")).to_have_count(3)
            await page.keyboard.press("Shift")
            await client.add_member("n4", raft=f"127.0.0.2:{closed_port}", api=address)
            try:
                await expect(page.locator("html")).to_have_attribute("data-members", re.compile(address))
                await expect(page.locator(".sightings li").first).to_contain_text("n4 was added")
            finally:
                await client.remove_member("n4")
            await expect(page.locator(".sightings li").first).to_contain_text("n4 was removed")
            await page.reload()
    assert len(loads) == 5


async def test_leader_failure_and_recovery_are_shown(cluster: ProcessCluster, open_page: OpenPage) -> None:
    leader = await cluster.wait_for_leader()
    serving = next(node for node in cluster if node is not leader)
    page = await open_page(f"{serving.url}/#/cluster")
    await expect(page.locator("[data-health=well]")).to_be_visible()
    leader.kill()
    try:
        await expect(page.locator("[data-health=worn]")).to_contain_text(f"Not responding: {leader.id}")
        await expect(member(page, leader.id)).to_have_attribute("data-role", "silent")
        successor = await cluster.wait_for_leader(not_=leader)
        await expect(page.locator(".ring .node[data-role=leader]")).to_contain_text(successor.id)
        ring_texts = page.locator(".ring .node[data-role=leader] > text")
        looks = await ring_texts.evaluate_all(
            "(all) => all.map((text) => getComputedStyle(text)).map(({ fill, translate }) => fill + translate)"
        )
        assert len(looks) == 2 and len(set(looks)) == 1, (
            "the name and the role stand together on the filled circle"
        )
        await expect(page.locator(".sightings")).to_contain_text(f"{leader.id} stopped responding")
        await expect(page.locator(".sightings")).to_contain_text(f"{successor.id} became the leader")
    finally:
        leader.start()
        await cluster.wait_until_ready()
    await expect(page.locator("[data-health=well]")).to_be_visible()
    await expect(member(page, leader.id)).to_have_attribute("data-role", "follower")


async def test_admin_transfers_leadership_and_triggers_snapshot(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    leader = await cluster.wait_for_leader()
    heir = next(node for node in cluster if node is not leader)
    page = await open_page("about:blank")
    await goto_as(page, f"{leader.url}/#/cluster", ADMIN_LOGIN, ADMIN_PASSWORD)
    await expect(page.get_by_role("button", name=f"Make leader: {leader.id}")).to_be_hidden()
    await expect(member(page, leader.id)).to_contain_text("GiB")
    await page.get_by_role("button", name=f"Make leader: {heir.id}").click()
    dialog = page.get_by_role("dialog", name=f"Make {heir.id} the leader?")
    await assert_accessible(page)
    await dialog.get_by_role("button", name="Make leader").click()
    await expect(page.locator("#toasts")).to_contain_text(f"{heir.id} is now the leader")
    assert await cluster.wait_for_leader(not_=leader) is heir
    await expect(member(page, heir.id)).to_have_attribute("data-role", "leader")
    await page.get_by_role("button", name=f"Snapshot: {heir.id}").click()
    await page.get_by_role("dialog").get_by_role("button", name="Snapshot").click()
    await expect(page.locator("#toasts")).to_contain_text(f"{heir.id}: snapshot saved, up to entry")


async def test_no_node_looks_alive_once_none_answers(node: Node, page: Page) -> None:
    await page.goto(str(node.client.make_url("/#/cluster")))
    await expect(member(page, "n1").get_by_role("button").first).to_be_visible()
    await page.route("**/api/v1/cluster", lambda route: route.abort())
    await expect(page.locator("li[data-member]:not([data-role=silent])")).to_have_count(0)
    await expect(page.locator(".members").get_by_role("button")).to_have_count(0)
    await page.unroute("**/api/v1/cluster")
    await expect(member(page, "n1")).not_to_have_attribute("data-role", "silent")
