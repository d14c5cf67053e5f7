"""Plants each fault that `watch.js` must report, beside the nearest case that it must accept."""

import re

import pytest

SHOW_REFUSAL = """async (textOf) => {
    const problem = await (await fetch("/api/v1/no-such-path")).json();
    document.querySelector("main").insertAdjacentHTML("beforeend", "<p role=alert></p>");
    document.querySelector("main > [role=alert]").textContent = textOf.replace("{title}", problem.title);
}"""
ADD_BOX = """(width) => {
    const box = document.querySelector("main").appendChild(document.createElement("div"));
    Object.assign(box.style, { width, height: "1px" });
}"""
SUBMIT_ADDS_FIELD = """(top) => {
    const form = document.querySelector("main").appendChild(document.createElement("form"));
    form.addEventListener("submit", (event) => {
        event.preventDefault();
        form.innerHTML = "<input name=code required>";
        Object.assign(form.style, { position: "fixed", top, left: 0 });
    });
    form.requestSubmit();
}"""
SUBMIT_WRITES = """async (paths) => {
    const form = document.querySelector("main").appendChild(document.createElement("form"));
    form.addEventListener("submit", (event) => event.preventDefault());
    form.requestSubmit();
    for (const path of paths) await fetch(`/api/v1/${path}`, { method: "POST" });
}"""
REFUSE_STREAM = """async (isRead) => {
    for (const type of ["open", "refused"]) await fetch(`/api/v1/events?type=${type}`);
    if (!isRead) return;
    await fetch("/api/v1/spaces");
    await new Promise((resolve) => setTimeout(resolve, 2000));
}"""
TOAST_AFTER_REQUEST = """async (text) => {
    await (await fetch("/api/v1/bookings/asked/move", { method: "POST" })).json();
    await new Promise((resolve) => setTimeout(resolve));
    document.querySelector("main").insertAdjacentHTML("beforeend", `<p class="toast ok">${text}</p>`);
}"""
# The watcher's own timer is older and no longer than this one, so it fires first.
AFTER_THE_WATCHER = "() => new Promise((resolve) => setTimeout(resolve, 50))"


@pytest.mark.parametrize(
    ("script", "harmless", "planted", "report"),
    [
        (ADD_BOX, "300px", "441px", "px wide in 360 px"),
        (SHOW_REFUSAL, "Не доставлено: status: 503", "add_attendees/0/email: нет", "shows a field path"),
        (SHOW_REFUSAL, "Почта: 550 5.1.1 No such user here", "{title}", "falls back to English"),
        (SUBMIT_ADDS_FIELD, "100px", "-258px", 'the field "code" outside the window'),
        (SUBMIT_WRITES, ["refused", "stored"], ["stored", "refused"], "half saved"),
        (REFUSE_STREAM, True, False, "no read follows a refused stream"),
        (TOAST_AFTER_REQUEST, "Ждёт подтверждения: B1", "Перенесено: B1", "omits the approval"),
    ],
    ids=["width", "path", "english", "field", "save", "stream", "approval"],
)
async def test_watcher_reports_only_the_planted_fault(node, open_page, script, harmless, planted, report):
    url = str(node.client.make_url("/#/mine"))
    page = await open_page(url, language="ru", device="phone", errors_allowed=(report,))
    await page.get_by_role("heading", level=1).wait_for()
    await page.route(re.compile(r"[/=](stored|open)$"), lambda route: route.fulfill(json={}))
    await page.route(re.compile(r"[/=]refused$"), lambda route: route.fulfill(status=403, json={}))
    await page.route("**/asked/move", lambda route: route.fulfill(json={"status": "requested"}))
    reports = []
    page.on("console", lambda message: message.text.startswith("watch:") and reports.append(message.text))
    await page.evaluate(script, harmless)
    await page.evaluate(AFTER_THE_WATCHER)
    assert not reports
    async with page.expect_console_message(lambda message: report in message.text) as logged:
        await page.evaluate(script, planted)
    assert (await logged.value).type == "error"
