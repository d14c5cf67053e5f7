"""Browser tests of the floor plan editor and of the plan as members see it."""

from base64 import b64encode

import pytest

from deskraft.statemachine.limits import MAX_PICTURE_BYTES
from tests.api.support.files import large_png, png
from tests.api.support.paths import ADMIN_SPACES
from tests.browser.assertions import expect
from tests.browser.owners import TUESDAY, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll
from tests.browser.support.navigation import open_admin_view
from tests.browser.support.offices import create_plan_space

SCRIPTED = b"""<svg xmlns="http://www.w3.org/2000/svg" width="800" height="400" onload="document.title = 'pwned'">
<script>document.title = "pwned"</script><path d="M400 0v300" stroke="#333" stroke-width="8"/></svg>"""
# Returns each desk's rectangle as left, top, width and height, as fractions of the background drawing's width.
ON_THE_DRAWING = """() => {
  const image = document.querySelector(".plan-view image").getBoundingClientRect();
  return [...document.querySelectorAll(":is(.book-desk, .admin-seat) > rect:not(.chair)")].map((each) => {
    const { x, y, width, height } = each.getBBox();
    const [a, b] = [[x, y], [x + width, y + height]].map((at) => new DOMPoint(...at).matrixTransform(each.getScreenCTM()));
    return [Math.min(a.x, b.x) - image.left, Math.min(a.y, b.y) - image.top, Math.abs(a.x - b.x), Math.abs(a.y - b.y)]
      .map((length) => length / image.width);
  }).flat();
}"""
# Returns the labels of desks whose text overflows the desk's rectangle.
OVERFLOWING = """() => [...document.querySelectorAll(".book-desk")].filter((desk) => {
  const rect = desk.querySelector("rect"), back = rect.getScreenCTM().inverse();
  return [...desk.querySelectorAll("text")].filter((text) => text.textContent).some((text) => {
    const { x, y, width, height } = text.getBBox();
    return [[x, y], [x + width, y], [x, y + height], [x + width, y + height]].some((at) =>
      !rect.isPointInFill(new DOMPoint(...at).matrixTransform(text.getScreenCTM()).matrixTransform(back)));
  });
}).map((desk) => desk.textContent)"""


async def stored(node):
    return await (await node.get("/api/v1/spaces/plan")).json()


def box_of(seat):
    return (
        100 * seat["x"] + seat["offset_x"],
        100 * seat["y"] + seat["offset_y"],
        seat["width"],
        seat["height"],
    )


async def save(page):
    await page.get_by_role("button", name="Save", exact=True).click()
    await expect(page.locator(".plan-top .main")).to_have_attribute("aria-disabled", "true")


async def drag(page, start, end):
    await page.mouse.move(*start)
    await page.mouse.down()
    await page.mouse.move(*end, steps=3)
    await page.mouse.up()


async def middle(locator):
    box = await locator.evaluate("(each) => each.getBoundingClientRect().toJSON()")
    return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2


async def test_forty_desks_are_placed_on_drawing_and_saved_together(node, page):
    await create_plan_space(node, [f"Desk {number}" for number in range(1, 41)] + ["Meeting room"])
    await page.set_viewport_size({"width": 1280, "height": 1100})
    await open_admin_view(page, "space?id=plan&tab=plan")
    await page.locator("[name=picture]").set_input_files(
        {"name": "a.png", "mimeType": "image/png", "buffer": large_png()}
    )
    image = page.locator(".admin-paper image[href]")
    await expect(image).to_be_visible()
    paper = await image.bounding_box()

    def at(x, y):
        return paper["x"] + x * paper["width"], paper["y"] + y * paper["width"]

    await page.get_by_label("Columns").fill("5")
    await page.get_by_label("Rows", exact=True).fill("2")
    await drag(page, at(0.05, 0.05), at(0.35, 0.13))
    for place in ((0.55, 0.09), (0.2, 0.3), (0.55, 0.3)):
        await page.mouse.click(*at(*place))
    await expect(page.locator(".admin-seat")).to_have_count(40)
    await drag(page, await middle(page.locator("[data-unplaced=D41]")), at(0.8, 0.2))
    await drag(page, await middle(page.locator("[data-handle='1 1']")), at(0.95, 0.4))
    await drag(page, at(0.02, 0.02), at(0.09, 0.45))
    await expect(page.locator(".admin-seat[aria-pressed=true]")).to_have_count(4)
    await page.get_by_role("button", name="Distribute vertically").click()
    await assert_accessible(page)
    shown = await page.evaluate(ON_THE_DRAWING)
    assert shown[:4] == pytest.approx([0.05, 0.05, 0.06, 0.04], abs=0.004)
    assert [shown[-4] + shown[-2], shown[-3] + shown[-1]] == pytest.approx([0.95, 0.4], abs=0.003)
    assert not (await stored(node))["pictures"]
    before = len(node.replica.state.audit)
    await save(page)
    space = await stored(node)
    (picture,) = space["pictures"]
    lengths = [length / picture["units"] / 100 for seat in space["seats"] for length in box_of(seat)]
    assert lengths == pytest.approx(shown, abs=0.001)
    tops = [box_of(space["seats"][number])[1] for number in (0, 5, 20, 25)]
    assert tops[1] - tops[0] == pytest.approx(tops[2] - tops[1], abs=2)
    assert len(node.replica.state.audit) == before + 2, "one change for the drawing and one for all desks"
    assert (picture["width"], picture["height"]) == (1200, 600)
    assert len(await (await node.get("/api/v1/spaces/plan/picture")).read()) > MAX_PICTURE_BYTES


async def test_plan_editor_works_by_keyboard(node, page):
    await create_plan_space(node, ["Desk 1", "Desk 2"])
    await open_admin_view(page, "space?id=plan&tab=plan")
    await page.get_by_role("button", name="Add floor").click()
    await page.locator("dialog [name=floor]").fill("Attic")
    await page.keyboard.press("Enter")
    await expect(page.get_by_label("Floor", exact=True)).to_have_value("Attic")
    await page.locator("[data-unplaced=D1]").press("Enter")
    await page.keyboard.press("Enter")
    await expect(page.get_by_label("Left", exact=True)).to_be_focused()
    for value in ("2", "1", "1.2", "0.8"):
        await page.keyboard.press("Control+a")
        await page.keyboard.type(value)
        await page.keyboard.press("Tab")
    await page.locator("[data-seat=D1]").focus()
    for key in ("r", "r", "Control+d", "Shift+ArrowDown", "Control+d", "Delete", "Control+z", "Control+a"):
        await page.keyboard.press(key)
    await page.get_by_role("button", name="Align bottom").press("Enter")
    await expect(page.get_by_role("status").filter(has_text="Selected: 3")).to_be_attached()
    await page.get_by_role("link", name="Hours").click()
    await page.locator("dialog").get_by_role("button", name="Keep editing").click()
    await save(page)
    seats = (await stored(node))["seats"]
    assert [(each["label"], each["floor"], each["turn"]) for each in seats] == [
        (f"Desk {number}", "Attic", 90) for number in (1, 2, 3)
    ]
    assert [box_of(each) for each in seats] == [(x, 256, 120, 80) for x in (200, 285, 370)]


@pytest.mark.nightly
async def test_uploaded_svg_is_rasterised_without_running_scripts(node, page):
    await create_plan_space(node, ["Desk 1"])
    await open_admin_view(page, "space?id=plan&tab=plan")
    file = page.locator("[name=picture]")
    await file.set_input_files({"name": "a.png", "mimeType": "image/png", "buffer": b"text"})
    await expect(page.locator(".toast")).to_contain_text("can’t be opened")
    await file.set_input_files({"name": "a.svg", "mimeType": "image/svg+xml", "buffer": SCRIPTED})
    await expect(page.locator(".admin-paper image[href]")).to_be_visible()
    await save(page)
    assert (await stored(node))["pictures"][0]["width"] > 5_000
    assert "pwned" not in await page.title()


@pytest.mark.parametrize("step", [50, pytest.param(1, marks=pytest.mark.nightly)])
async def test_floor_plan_without_stored_desk_sizes_keeps_layout_and_coordinates(node, page, step):
    """A desk with no stored size fills 84 % of a grid cell. The cell's width is the smallest distance between two desks."""
    cells = [(1, 1), (2, 1), (5, 3)]
    admin = await create_plan_space(node, "ABC", [{"x": x * step, "y": y * step} for x, y in cells])
    picture = {"content": b64encode(png(20, 10)).decode(), "units": 10 * step}
    assert (await node.put(f"{ADMIN_SPACES}/plan/picture", picture, admin)).status == 204
    expected = [length / 10 for x, y in cells for length in (x + 0.08, y + 0.08, 0.84, 0.84)]

    async def members_see():
        await page.evaluate("(hash) => { location.hash = hash; }", f"#/book?space=plan&date={TUESDAY}")
        await expect(page.locator(".book-desk").last).to_be_visible()
        return await page.evaluate(ON_THE_DRAWING)

    assert await members_see() == pytest.approx(expected, abs=0.001)
    await open_admin_view(page, "space?id=plan&tab=plan")
    await page.locator("[data-seat=D2]").press("Shift+ArrowRight")
    await save(page)
    seats = (await stored(node))["seats"]
    assert [(seats[number]["x"], seats[number]["y"]) for number in (0, 2)] == [
        (step, step),
        (5 * step, 3 * step),
    ]
    await page.reload()
    expected[4] += 0.084
    assert await members_see() == pytest.approx(expected, abs=0.001)


async def test_plan_on_phone_fits_screen_shows_full_labels_and_zooms(node, open_page):
    await node.user("alice")
    labels = ["Boardroom", "Переговорная на втором этаже у окна", "W" * 40, "Desk 12", "Phone booth 1"]
    shapes = [
        {},
        {"width": 150, "height": 70},
        {"turn": 45},
        {"width": 160, "height": 60, "turn": 90},
        {"turn": 30},
    ]
    admin = await create_plan_space(
        node, labels, [{"x": [0, 1, 4, 8, 20][at], "y": at, **each} for at, each in enumerate(shapes)]
    )
    page = await own_screen(node, open_page, f"book?space=plan&date={TUESDAY}", device="phone")
    desks, view = page.locator(".book-desk"), page.locator(".plan-view")
    await expect(desks.last).to_be_visible()
    assert await desks.locator("> g").all_text_contents() == [labels[at] for at in (0, 3, 4, 2, 1)]
    assert await view.evaluate("(each) => each.scrollWidth > each.clientWidth"), "it opens zoomed in"
    for _ in range(3):
        await page.get_by_role("button", name="Zoom out").tap()
    await expect(page.locator(".plan-sheet > div")).to_have_css("scale", "none")
    assert await view.evaluate("(each) => each.scrollWidth <= each.clientWidth")
    await assert_no_sideways_scroll(page)
    width = (await desks.first.bounding_box())["width"]
    for _ in range(2):
        await page.get_by_role("button", name="Zoom in").tap()
    assert (await desks.first.bounding_box())["width"] > 2 * width
    assert await page.evaluate(OVERFLOWING) == []
    await assert_accessible(page)
    await page.evaluate("""() => {
      window.touched = new Set();
      new MutationObserver((all) => all.forEach(({ target }) => touched.add(target.closest(".book-desk")?.dataset.row)))
        .observe(document.querySelector(".plan-view svg"), { subtree: true, attributes: true, childList: true });
    }""")
    day = {"space_id": "plan", "seat_id": "D4", "starts_at": f"{TUESDAY}T08:00:00+03:00", "slots": 12}
    assert (await node.post("/api/v1/bookings", day, admin)).status == 201
    await expect(desks.nth(1)).to_have_attribute("data-state", "taken")
    assert await page.evaluate("[...touched]") == ["1"], "a live update redraws one desk"
    assert await page.evaluate(OVERFLOWING) == []


async def test_zone_keeps_its_colour_in_every_language(node, page):
    # In Russian, "Rooms" sorts before "Quiet room".
    zones = [{"x": 0, "y": 0, "zone": "Quiet room"}, {"x": 2, "y": 0, "zone": "Rooms"}]
    admin = await create_plan_space(node, ["A", "B"], zones)
    assert (await node.post("/api/v1/admin/groups", {"id": "sample", "name": "Sample people"}, admin)).ok
    node.replica.cluster = "demo"
    await page.evaluate("(hash) => { location.hash = hash; }", f"#/book?space=plan&date={TUESDAY}")
    await page.reload()
    first_colour = page.locator(".book-zones li:has([data-zone='0'])")
    await expect(first_colour).to_have_text("Quiet room")
    await page.locator("#language").select_option("ru")
    await expect(first_colour).to_have_text("Тихая комната")


async def test_demo_sample_labels_are_translated(node, page):
    admin = await create_plan_space(node, ["Boardroom"], [{"x": 0, "y": 0, "zone": "Quiet room"}])
    assert (
        await node.post("/api/v1/admin/groups", {"id": "sample", "name": "Sample people"}, admin)
    ).status == 201
    assert "data-sample" not in await (await node.get("/")).text(), "only in a demo"
    node.replica.cluster = "demo"
    await page.evaluate("() => { localStorage.language = 'ru'; localStorage.tour = 'seen'; }")
    await page.evaluate("(hash) => { location.hash = hash; }", f"#/book?space=plan&date={TUESDAY}")
    await page.reload()
    await expect(page.locator(".book-zones")).to_have_text("Тихая комната")
    await expect(page.locator(".book-desk > g")).to_have_text("Конференц-зал")
    await open_admin_view(page, "space?id=plan&tab=plan")
    await page.locator("[data-seat=D1]").press("Control+d")
    await page.locator(".plan-top .main").click()
    await expect(page.locator(".plan-top .main")).to_have_attribute("aria-disabled", "true")
    assert (await stored(node))["zones"] == ["Quiet room"], "a translated zone is saved as the same zone"


async def test_drawn_block_takes_only_desks(node, page):
    await create_plan_space(node, ["Room", "Desk 1", "Desk 2"], [{"kind": "room", "capacity": 6}])
    await page.set_viewport_size({"width": 1280, "height": 1100})
    await open_admin_view(page, "space?id=plan&tab=plan")
    await page.get_by_label("Columns").fill("3")
    await page.mouse.click(*await middle(page.locator(".plan-view")))
    await expect(page.locator(".admin-seat")).to_have_count(2)
    await expect(page.locator("[data-unplaced]")).to_have_text("Room")
