"""Browser test of the sentence that says a series as its rule and exceptions."""

import random
import re
from datetime import date, timedelta

from tests.browser.owners import set_clock

SAY = """async (lists) => {
  const { seriesText } = await import(new URL("screens/rooms/series_text.js", document.querySelector("#app").src));
  return lists.map(seriesText);
}"""


def on(day, hour=10, room="Birch"):
    times = {"starts_at": f"{day}T{hour}:00:00+01:00", "ends_at": f"{day}T{hour}:30:00+01:00"}
    return {"space_id": "hq", "seat_id": room, "seat_label": room, **times}


def thursdays(weeks, **more):
    return [on(date(2027, 2, 4) + timedelta(weeks=week), **more) for week in weeks]


CASES = [
    (
        [*thursdays([0, *range(2, 32)]), on("2027-02-11", room="Oak")],
        "По четвергам, 10:00–10:30, с 4 февраля по 9 сентября. 11 февраля место другое: Oak.",
    ),
    (
        [*thursdays([0, 1, 3, 4, 5]), *thursdays([6, 7, 8], hour=14), on("2027-02-19"), on("2096-02-02")],
        "По четвергам, 10:00–10:30, с 4 февраля по 1 апреля, кроме 18 февраля. "
        "А также 19 февраля и 2 февраля 2096 г., 10:00–10:30. 18 марта – 1 апреля — 14:00–14:30.",
    ),
    (thursdays([0, 2, 4, 6]), "Раз в 2 недели по четвергам, 10:00–10:30, с 4 февраля по 18 марта."),
    (thursdays([0, 4, 8, 13]), "По первым четвергам месяца, 10:00–10:30, с 4 февраля по 6 мая."),
    (
        [on(f"2027-0{month}-15") for month in (2, 3, 4)],
        "Каждый месяц 15-го числа, 10:00–10:30, с 15 февраля по 15 апреля.",
    ),
    (
        [on(f"2027-02-0{day}") for day in (1, 2, 3, 4, 5, 8, 9)],
        "По будням, 10:00–10:30, с 1 февраля по 9 февраля.",
    ),
    (
        [*thursdays([0, 2]), on("2027-02-12")],
        "4 февраля, 12 февраля и 18 февраля, 10:00–10:30.",
    ),
    (
        [on(f"2027-0{month}-15") for month in (2, 3, 5, 6)],
        "Каждый месяц 15-го числа, 10:00–10:30, с 15 февраля по 15 июня, кроме 15 апреля.",
    ),
    (
        [on("2027-02-01"), on("2027-02-08"), *thursdays(range(2, 7))],
        "По четвергам, 10:00–10:30, с 18 февраля по 18 марта. А также 1 февраля и 8 февраля, 10:00–10:30.",
    ),
    (thursdays([0, 1]), "4 февраля и 11 февраля, 10:00–10:30."),
]


MONTHS = ("янв", "фев", "мар", "апр", "мая", "июн", "июл", "авг", "сен", "окт", "ноя", "дек")


def edited_series(rng):
    """Return every day that a random series has had, and its days after up to two moves and some
    cancellations.
    """
    start = date(2027, 1, 4) + timedelta(rng.randrange(28))
    year = [start + timedelta(days) for days in range(300)]
    weeks, weekdays = (
        rng.choice([1, 1, 2, 4]),
        {start.weekday(), *rng.sample(range(5), rng.choice([0, 0, 1, 4]))},
    )
    weekly = [
        day
        for day in year
        if day.weekday() in weekdays and (day.isocalendar().week - start.isocalendar().week) % weeks == 0
    ]
    same_weekday = year[::7]
    monthly = [day for day in same_weekday if (day.day - 1) // 7 == (start.day - 1) // 7]
    last_in_month = [day for day in same_weekday if (day + timedelta(7)).month != day.month]
    same_number = [day for day in year if day.day == start.day]
    days = rng.choice([weekly, weekly, weekly, monthly, last_in_month, same_number])[: rng.randint(3, 14)]
    had = set(days)
    for at in rng.sample(range(len(days)), rng.randint(0, 2)):
        days[at] += timedelta(rng.choice([-3, -2, -1, 1, 2, 3]))
    return had | set(days), sorted({day for day in days if rng.random() > 0.2} or {days[0]})


async def texts_of(unbundled, open_page, lists):
    page = await open_page("about:blank", language="ru")
    await set_clock(page, unbundled)
    await page.goto(str(unbundled.client.make_url("/")))
    await page.locator(".view").wait_for()
    texts = await page.evaluate(SAY, [sorted(dates, key=lambda item: item["starts_at"]) for dates in lists])
    return [" ".join(text.split()) for text in texts]


async def test_rule_and_exceptions_are_found_from_the_dates(unbundled, open_page):
    assert await texts_of(unbundled, open_page, [dates for dates, _ in CASES]) == [text for _, text in CASES]


async def test_text_names_only_dates_that_the_series_has_had(unbundled, open_page):
    series = [edited_series(random.Random(seed)) for seed in range(600)]
    texts = await texts_of(unbundled, open_page, [list(map(on, days)) for _, days in series])
    assert sum("кроме" in text for text in texts) > 50
    for (had, _), text in zip(series, texts, strict=True):
        named = re.findall(rf"(\d+) ({'|'.join(MONTHS)})", text)
        assert {date(2027, MONTHS.index(month) + 1, int(day)) for day, month in named} <= had, text
