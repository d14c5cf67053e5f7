"""Checks that the Russian design page and the table of requirements name tests, records and fields that exist."""

import re

import pytest

from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.outcomes import Remembered
from deskraft.statemachine.spaces.spaces.model import Seat, Space
from tests.docs.support.repository import ROOT, find_definition, read_page

DESIGN = "design.ru.md"
RECORDS = {record.__name__: record for record in (User, Session, Space, Seat, Booking, Remembered)}


@pytest.mark.parametrize("name", [DESIGN, "requirements.md"])
def test_each_linked_test_exists(name):
    links = re.findall(r"\[`(test_\w+)`\]\(\.\./(\S+?\.py)\)", read_page(name))
    assert links
    assert [link for link in links if find_definition(*link) is None] == []


def test_data_diagram_names_fields_of_stored_records():
    entities = re.findall(r"^    (\w+) \{\n(.*?)^    \}", read_page(DESIGN), re.DOTALL | re.MULTILINE)
    assert entities
    for record, body in entities:
        fields = {line.split()[1] for line in body.splitlines()}
        assert fields <= set(RECORDS[record].__struct_fields__), record


def test_readme_links_design_before_its_first_heading():
    first_screen = (ROOT / "README.md").read_text(encoding="utf-8").partition("\n## ")[0]
    assert f"](docs/{DESIGN})" in first_screen
