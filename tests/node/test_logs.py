"""Tests of the text and JSON log formats."""

import json
import logging
import time

import pytest

from deskraft.node.runtime.logs import Formatter


def line(message: str, *, as_json: bool, **more: object) -> str:
    fields = {"name": "deskraft.node", "levelname": "INFO", "msg": message, "created": 1.5, "msecs": 500}
    return Formatter("n1", as_json=as_json).format(logging.makeLogRecord({**fields, **more}))


def test_log_timestamps_are_utc_in_any_time_zone() -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "MSK-3")
        time.tzset()
        text, structured = line("hello", as_json=False), line("hello", as_json=True)
    time.tzset()
    assert text == "1970-01-01 00:00:01,500 INFO deskraft.node hello"
    assert json.loads(structured)["time"] == "1970-01-01T00:00:01.500+00:00"


def test_leading_key_value_pairs_become_fields_but_free_text_does_not() -> None:
    message = "event=x level=debug index=7 address=2001:db8:: route=/a: person=root\nnext"
    text = line(message, as_json=True, exc_info=(ValueError, ValueError("why"), None))
    fields = json.loads(text)
    assert "\n" not in text and "person" not in fields and fields["message"] == message
    wanted = {
        "event": "x",
        "level": "info",
        "index": 7,
        "address": "2001:db8::",
        "route": "/a",
        "exception": "ValueError: why",
    }
    assert fields.items() >= wanted.items()
