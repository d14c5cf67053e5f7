"""Large tables to import, and measurements of the node that works on them."""

import asyncio
import csv
import io
import re
import time
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

import openpyxl

from deskraft.client._async_client import Client
from scripts.tools.cluster.cluster import SPACES

SEATS = 60
OFFICES = [
    {**SPACES[0], "seats": [f"A{number}" for number in range(SEATS)]},
    {**SPACES[0], "id": "other", "name": "Other", "seats": [f"B{number}" for number in range(100)]},
]


def day(ahead):
    return datetime.now(UTC).date() + timedelta(days=ahead)


def people(size):
    return [("Логин", "Имя"), *((f"user{number}", f"Анна Иванова {number}") for number in range(size))]


def bookings(past, future, owners):
    """Return table rows for `past` past and `future` future bookings: one per seat and day, skipping the days
    around today.
    """
    rows = [("Место", "Начало", "Конец", "Логин", "Заметка")]
    for number in range(-past, future):
        on, hour = day(number // SEATS + (-2 if number < 0 else 2)), 8 + number % 7
        times = (f"{on:%d.%m.%Y} {each:02}:00" for each in (hour, hour + 2))
        rows.append((f"A{number % SEATS}", *times, f"user{number % owners}", f"Встреча {number}"))
    return rows


def file_of(rows, kind="csv"):
    if kind == "csv":
        text = io.StringIO()
        csv.writer(text, delimiter=";").writerows(rows)
        return text.getvalue().encode("cp1251")
    book, data = openpyxl.Workbook(write_only=True), io.BytesIO()
    sheet = book.create_sheet()
    for row in rows:
        sheet.append(row)
    book.save(data)
    return data.getvalue()


def stay_with_the_given_node(monkeypatch):
    monkeypatch.setattr(Client, "_learn_soon", lambda *_: None)


def megabytes(pid, field):
    with suppress(OSError, TypeError):
        return int(re.search(rf"{field}:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) // 1024
    return 0


async def keep_booking(client, numbers, seconds):
    for number in numbers:
        began = time.perf_counter()
        await client.book_local(
            f"B{number % 100}",
            str(day(2 + number // 1_400)),
            f"{8 + number // 100 % 14:02}:00",
            space="other",
        )
        seconds.append(time.perf_counter() - began)
        await asyncio.sleep(0.05)
