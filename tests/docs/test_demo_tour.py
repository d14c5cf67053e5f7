"""Types the manual's tour into a demo with the sample office, and checks its output and its effects."""

import os
import re
from collections import Counter
from datetime import date, timedelta

import pytest

from deskraft import Client
from deskraft.api.sample_texts import SAMPLE_LOGIN
from deskraft.demo.writes import NOTE
from deskraft.demo_requests import COMMANDS
from tests.docs.reading import blocks
from tests.docs.support.repository import DOCS
from tests.scripts.support.launch import COMMAND_SECONDS, Launch, with_terminal

STEPS = [block.text.splitlines() for block in blocks(DOCS / "tour.md")]
# What differs between runs. HTTP statuses and counts of nodes do not.
VARYING = {
    r"\bn\d\b": "NODE",
    r"\b[0-9a-f]{8}\b": "DIGEST",
    r"(?<=term )\d+|(?<=entry )\d+|(?<=127\.0\.0\.1:)\d+|\d+\.\d\d(?= s)|\b\d+ +\d+ +\d+(?= +DIGEST)": "NUMBER",
    r"booked \w+ for [-\d]+ [:\d]+": "booked DESK",
    r"still leads|was elected leader": "leads",
    r"(?<=503 in NUMBER s): .*": "",  # The reason depends on what the node last heard.
    r"\s+": " ",
}


def shapes(lines):
    text_lines = [line for line in lines if line != "…"]
    for pattern, replacement in VARYING.items():
        text_lines = [re.sub(pattern, replacement, line) for line in text_lines]
    return Counter(text_lines)


def test_tour_has_every_command_and_the_russian_design_has_the_same_steps():
    typed = [step[0] for step in STEPS]
    assert {line.split()[0] for line in typed} == COMMANDS.keys()
    design = (DOCS / "design.ru.md").read_text(encoding="utf-8")
    table = design.partition("| Шаг | Команды |")[2].partition("\n\n")[0]
    assert re.findall(r"`(.*?)`", table) == typed


@pytest.mark.system
@pytest.mark.timeout(900)
def test_tour_runs_as_printed(tmp_path):
    keyboard, terminal = os.openpty()
    launch = Launch(tmp_path, with_terminal(terminal))
    launch.use_sample_spaces()
    try:
        launch.start()
        launch.wait_for(lambda: launch.output().endswith("Ctrl-C stops all nodes.\n\n"))
        (password,) = re.findall(rf"{SAMPLE_LOGIN} with the password (\S+)", launch.output())
        with Client([f"http://127.0.0.1:{port}" for port in launch.ports[1::2]]) as anna:
            anna.login(SAMPLE_LOGIN, password)
            anna.book_any(str(date.today() + timedelta(2)), "12:00", space="hq")
            follow_tour(launch, keyboard, anna)
    finally:
        launch.end()
        os.close(keyboard)
        os.close(terminal)


def type_line(launch, keyboard, line):
    """Type a command, and return its output, which ends with an empty line unless the command fails."""
    before = launch.output()
    os.write(keyboard, f"{line}\n".encode())
    end = re.compile(rf"\n\n$|^{line.split()[0]}: .*\n", re.MULTILINE)
    launch.wait_for(lambda: bool(end.search(launch.output().removeprefix(before))), COMMAND_SECONDS)
    return launch.output().removeprefix(before)


def follow_tour(launch, keyboard, anna):
    def upcoming():
        return [booking for booking in anna.bookings(when="upcoming") if booking.status == "confirmed"]

    own_bookings = upcoming()
    acknowledged, cut_off, term = [], [], 0
    for line, *printed in STEPS:
        bookings_before = upcoming() if line == "lag" else None
        output = type_line(launch, keyboard, line)
        assert shapes(printed) <= shapes(output.splitlines()), output
        rows = re.findall(r"^(n\d) +(\S+) +(?:★ )?(\w+) +(\d+) ", output, re.MULTILINE)
        (leader_term,) = (int(row[3]) for row in rows if row[2] == "leader")
        match line.split()[0]:
            case "cut" | "kill" | "hang":
                assert leader_term > term
                cut_off = re.findall(r"n\d", output.partition("\nCut off: ")[2])
            case "book":
                assert re.findall(r"^(n\d)  503 ", output, re.MULTILINE) == cut_off
                acknowledged = re.findall(r"booked (\w+) for (\S+ \S+),", output)
            case "heal":
                cut_off = []
                urls = [f"http://{row[1]}" for row in rows]
                index = min(anna.cluster_as_seen_by(url).applied_index for url in urls)
                assert len({anna.receipt(index, url).digest for url in urls}) == 1
                booked = [booking for booking in upcoming() if booking.note == NOTE]
                slots = [(booking.seat_id, f"{booking.starts_at:%Y-%m-%d %H:%M}") for booking in booked]
                assert sorted(slots) == sorted(acknowledged)
            case "lag":
                (url,) = (f"http://{row[1]}" for row in rows if f"{row[0]} missed" in output)
                assert "snapshot" in [event.kind for event in anna.sightings(url).items]
                assert upcoming() == bookings_before
        term = leader_term
    assert [booking for booking in upcoming() if booking.note != NOTE] == own_bookings
