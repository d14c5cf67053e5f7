"""Shared helpers for the tests of emails."""

from __future__ import annotations

from email.headerregistry import Address

from deskraft.node.delivery.brand import Brand
from deskraft.node.delivery.mail.mime import Sender

BRAND = Brand("Kanal Hub")
SENDER = Sender(Address("Дески, Инк.", "desk", "example.org"), "demo", BRAND)
