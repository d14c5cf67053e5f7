"""Negative controls for the outbox's delivery guarantees; the `outbox` module implements the defects."""

from scripts.tools.planted_defects import outbox
from scripts.tools.planted_defects.outbox import hurried
from scripts.tools.planted_defects.registry import Control, InWorld

OUTBOX = [
    Control(
        "cursor-before-delivery",
        "the outbox",
        "the cursor advances before delivery, so events that a sink did not accept are lost",
        "a cursor passes only settled events, `SinkScheduler._settle_ahead`",
        "an event counts as settled once it has been read",
        InWorld(hurried, patch=outbox.advance_the_cursor_before_delivery, budget=8),
        "never received",
    ),
    Control(
        "cursor-not-replicated",
        "the outbox",
        "a new leader lacks the sinks' cursors and skips undelivered events",
        "cursors are state, `statemachine/delivery/sinks/rules.py`",
        "a new leader begins with the newest event",
        InWorld(hurried, patch=outbox.keep_the_cursor_to_oneself, budget=8),
        "never received",
    ),
    Control(
        "nothing-waits-for-held",
        "the outbox",
        "a held event is overtaken by later events of its subject",
        "a subject with a held event is busy, `SinkScheduler._choose_held`",
        "later events do not wait for the held event",
        InWorld(hurried, patch=outbox.lose_held_back, budget=8),
        "another order",
    ),
]
