"""Says dates of a series as their rule and its exceptions.

For example: "Every Thursday, 10:00–10:30, from 4 February until 9 September 2027 (Berlin time). 11 February is in Oak."
"""

from collections import Counter
from collections.abc import Sequence
from datetime import date
from itertools import groupby
from typing import NamedTuple

from babel import Locale
from babel.lists import format_list
from babel.units import format_unit

from deskraft.node.delivery import localization
from deskraft.node.delivery.icalendar import label_of
from deskraft.node.delivery.localization import Language, Reader
from deskraft.node.delivery.mail.itip import local_start
from deskraft.node.delivery.mail.recurrence import completed, days_around, near_days, parts_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State

SHORTEST_RUN = 3  # Fewer dates are listed, and not said as a rule or a range.
_YEAR_DAYS = 365
_WEEKDAYS = ("MO", "TU", "WE", "TH", "FR", "SA", "SU")
_UNITS = {"DAILY": "duration-day", "WEEKLY": "duration-week", "MONTHLY": "duration-month"}
_SUFFIXES = {"one": "st", "two": "nd", "few": "rd", "other": "th"}
# The Russian names are in the dative plural, as in "по первым средам", which is the same for all genders.
_DAY_NAMES: dict[Language, Sequence[str]] = {
    "en": ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"),
    "ru": ("понедельникам", "вторникам", "средам", "четвергам", "пятницам", "субботам", "воскресеньям"),
}
_ORDINALS: dict[Language, Sequence[str]] = {
    "en": ("the last", "the first", "the second", "the third", "the fourth", "the fifth"),
    "ru": ("последним", "первым", "вторым", "третьим", "четвёртым", "пятым"),
}
_WORDS: dict[Language, dict[str, str]] = {
    "en": {
        "DAILY": "Every day",
        "MONTHLY": "Every month",
        "weekly": "Every {days}",
        "workdays": "Every weekday",
        "interval": "Every {period}",
        "on weekdays": "{rule} on {days}",
        "on dates": "{rule} on {days}",
        "from the end": "{day} from the end",
        "date": "the {number}{suffix}",
        "last date": "the last day",
        "span": "{rule}, {hours}, from {first} until {last}",
        "and more": "{first} and {more} more",
        "zone": "{text} ({city} time)",
        "except": "{text}, except {days}",
        "first": "First on {dates}.",
        "also": "Also on {days}, {hours}{place}.",
        "hours": "{days} {verb} at {hours}.",
        "place": "{days} {verb} {at} {place}.",
        "both": "{days} {verb} at {hours}, {at} {place}.",
    },
    "ru": {
        "DAILY": "Каждый день",
        "MONTHLY": "Каждый месяц",
        "weekly": "По {days}",
        "workdays": "По будням",
        "interval": "Раз в {period}",
        "on weekdays": "{rule} по {days}",
        "on dates": "{rule} {days}",
        "from the end": "{day} с конца",
        "date": "{number}-го числа",
        "last date": "в последний день",
        "span": "{rule}, {hours}, с {first} по {last}",
        "and more": "{first} и ещё {more}",
        "zone": "{text} ({city})",
        "except": "{text}, кроме {days}",
        "first": "Сначала: {dates}.",
        "also": "А также {days}, {hours}{place}.",
        "hours": "{days} время другое: {hours}.",
        "place": "{days} место другое: {place}.",
        "both": "{days} время и место другие: {hours}, {place}.",
    },
}


class Schedule(NamedTuple):
    """Dates in words. `headline` is for a subject line, `text` names every date, and `usual` is a date at the usual place and time."""

    headline: str
    text: str
    usual: Booking


class _Variant(NamedTuple):
    hours: str
    space_id: str
    seat_id: str


class _Date(NamedTuple):
    day: date
    variant: _Variant


def zone_of(state: State, booking: Booking) -> str:
    """Return the name of the booking's time zone."""
    space = state.spaces.by_id.get(booking.space_id)
    return space.timezone if space else "UTC"


def schedule_of(state: State, reader: Reader, dates: Sequence[Booking]) -> Schedule:
    """Describe one booking, or several dates of one series, which are sorted by start."""
    words = _WORDS[reader.language]
    zone = zone_of(state, dates[0])
    headline = localization.when_short(reader, dates[0], zone)
    if len(dates) == 1:
        return Schedule(headline, localization.when(reader, dates[0], zone), dates[0])
    days = [local_start(booking, zone).date() for booking in dates]
    variants = [
        _Variant(localization.hours(reader, item, zone), item.space_id, item.seat_id) for item in dates
    ]
    ((usual, _),) = Counter(variants).most_common(1)
    usual_booking = dates[variants.index(usual)]
    rows = list(map(_Date, days, variants, strict=True))
    city = localization.city(reader.language, zone)
    headline = words["and more"].format(first=headline, more=len(dates) - 1)
    rule, slots = _rule_and_days(state, dates[0], days)
    if not slots:
        text = words["zone"].format(text=_one_by_one(state, reader.language, rows, usual), city=city)
        return Schedule(headline, f"{text}.", usual_booking)
    span = words["span"].format(
        rule=rule_name(reader.language, rule),
        hours=usual.hours,
        first=localization.day(reader.language, slots[0], with_year=slots[0].year != slots[-1].year),
        last=localization.day(reader.language, slots[-1]),
    )
    if (slots[0], slots[-1]) == (days[0], days[-1]):
        headline = span
    text = words["zone"].format(text=span, city=city)
    if missing := sorted(set(slots) - set(days)):
        text = words["except"].format(text=text, days=_DayNames(reader.language, slots).listed(missing))
    sentences = []
    earlier = [row for row in rows if row.day < slots[0]]
    if earlier:
        sentences.append(words["first"].format(dates=_one_by_one(state, reader.language, earlier, usual)))
    sentences.append(f"{text}.")
    sentences += _exceptions(state, reader.language, rows[len(earlier) :], usual, slots)
    return Schedule(headline, " ".join(sentences).replace("г..", "г."), usual_booking)


def _one_by_one(state: State, language: Language, rows: Sequence[_Date], usual: _Variant) -> str:
    """List dates in full. Neighbours with the same hours and place have those said once."""
    parts = []
    for variant, run in groupby(rows, lambda row: row.variant):
        days = _DayNames(language, ()).listed([row.day for row in run], in_full=True)
        parts.append(", ".join(filter(None, (days, variant.hours, _other_place(state, variant, usual)))))
    return "; ".join(parts)


def _exceptions(
    state: State, language: Language, rows: Sequence[_Date], usual: _Variant, slots: Sequence[date]
) -> list[str]:
    """Return the sentences about the dates that differ from the rule, whose days are `slots`, in date order."""
    words = _WORDS[language]
    names = _DayNames(language, slots)
    taken = {day for day, variant in rows if variant == usual}
    exceptions = []
    for day, variant in rows:
        if variant != usual or day not in slots:
            is_added = day not in slots or day in taken
            exceptions.append((variant, is_added, day))
            taken.add(day)  # A second date on one day is an addition.
    sentences = []
    for (variant, is_added), run in groupby(exceptions, lambda exception: exception[:2]):
        group = [day for _, _, day in run]
        place = _other_place(state, variant, usual)
        if is_added:
            kind = "also"
        elif not place:
            kind = "hours"
        elif variant.hours == usual.hours:
            kind = "place"
        else:
            kind = "both"
        sentences.append(
            words[kind].format(
                days=names.listed(group, in_full=is_added),
                verb="are" if group[1:] else "is",
                hours=variant.hours,
                at="in" if state.spaces.is_room(variant.space_id, variant.seat_id) else "at",
                place=f", {place}" if place and is_added else place,
            )
        )
    return sentences


def _other_place(state: State, variant: _Variant, usual: _Variant) -> str:
    """Return the name of a date's place as far as it differs from the usual place."""
    space = state.spaces.by_id.get(variant.space_id)
    label = label_of(state, variant.space_id, variant.seat_id)
    if variant.space_id != usual.space_id:
        return f"{space.name if space else variant.space_id}, {label}"
    return "" if variant.seat_id == usual.seat_id else label


def _rule_and_days(state: State, booking: Booking, days: Sequence[date]) -> tuple[str, list[date]]:
    """Return the rule of the booking's series, and the stretch of its days that describes `days` best; no days if a list is shorter.

    The stretch has the highest score, where a booked day adds two points and a missing day takes one.
    """
    series = state.series.of(booking)
    if series is None:
        return "", []
    calendar = state.series.calendars.get(series.id)
    anchor = days[0] if calendar is None else local_start(calendar.pattern, calendar.timezone).date()
    rule = completed(series.rule, anchor)
    booked = set(days)
    near = near_days(rule, days)
    slots = days_around(rule, anchor, near[0], near[-1])
    stretch: list[date] = []
    best_score = 0
    score = 0
    start = 0
    for end, slot in enumerate(slots, 1):
        score += 2 if slot in booked else -1
        if score <= 0:
            start = end
            score = 0
        if score >= best_score:
            best_score = score
            stretch = slots[start:end]
    if len(booked.intersection(stretch)) < SHORTEST_RUN:
        return rule, []
    return rule, stretch


class _DayNames:
    """Names days with their year only if the `slots` span a year. Neighbouring `slots` are joined into a range."""

    def __init__(self, language: Language, slots: Sequence[date]) -> None:
        self._language = language
        self._numbers = {slot: number for number, slot in enumerate(slots)}
        self._with_year = bool(slots) and (slots[-1] - slots[0]).days >= _YEAR_DAYS

    def listed(self, days: Sequence[date], *, in_full: bool = False) -> str:
        """List sorted days. `in_full` gives each its weekday and year, for days that do not follow from the rule."""
        if in_full:
            return "; ".join(localization.dates(self._language, day, day) for day in days)
        names = []
        for _, pairs in groupby(enumerate(days), lambda pair: self._numbers[pair[1]] - pair[0]):
            run = [localization.day(self._language, day, with_year=self._with_year) for _, day in pairs]
            if len(run) >= SHORTEST_RUN:
                names.append(f"{run[0]} – {run[-1]}")
            else:
                names.extend(run)
        return _joined(self._language, names)


def rule_name(language: Language, rule: str) -> str:
    """Say a `completed` recurrence rule, such as "Every 2 weeks on Thursday"."""
    words = _WORDS[language]
    parts = parts_of(rule)
    frequency = parts["FREQ"]
    interval = int(parts["INTERVAL"])
    codes = sorted(
        filter(None, parts.get("BYDAY", "").split(",")), key=lambda code: _WEEKDAYS.index(code[-2:])
    )
    weekdays = _joined(language, [_weekday_name(language, code) for code in codes])
    if interval == 1 and codes and frequency != "MONTHLY":
        name = {"MOTUWETHFRSASU": "DAILY", "MOTUWETHFR": "workdays"}.get("".join(codes), "weekly")
        return words[name].format(days=weekdays)
    period = format_unit(interval, _UNITS[frequency], locale=language).replace("неделя", "неделю")
    text = words[frequency if interval == 1 else "interval"].format(period=period)
    if codes:
        return words["on weekdays"].format(rule=text, days=weekdays)
    numbers = [int(number) for number in parts.get("BYMONTHDAY", "").split(",") if number]
    numbers.sort(key=lambda number: (number < 0, number))  # A negative day counts from the month's end.
    names = [
        words["date" if number > 0 else "last date"].format(
            number=number, suffix=_SUFFIXES[Locale("en").ordinal_form(number)]
        )
        for number in numbers
    ]
    return words["on dates"].format(rule=text, days=_joined(language, names)) if names else text


def _weekday_name(language: Language, code: str) -> str:
    """Name one value of `BYDAY`, such as `TH`, `2TU` or `-1FR`."""
    name = _DAY_NAMES[language][_WEEKDAYS.index(code[-2:])]
    number = int(code[:-2] or 0)
    if number < -1:
        return _WORDS[language]["from the end"].format(day=f"{_ORDINALS[language][-number]} {name}")
    return f"{_ORDINALS[language][max(0, number)]} {name}" if number else name


def _joined(language: Language, names: Sequence[str]) -> str:
    return format_list(names, locale="en_GB" if language == "en" else language)
