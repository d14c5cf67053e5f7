"""`bootstrap.registration` and `bootstrap.registration_domains` of cluster.yml: who may register on a new cluster."""

from __future__ import annotations

import re
from typing import cast

from deskraft.node.config.yaml_source import ConfigValueError, Section, take_items, take_text
from deskraft.statemachine.accounts.registration.model import Registration, RegistrationRule
from deskraft.statemachine.delivery.address_consent.rules import is_address
from deskraft.statemachine.limits import MAX_MAIL_DOMAINS

_CHOICE = re.compile(r"invitation|domain|closed|open")


def take_registration(key: str, section: Section) -> RegistrationRule | None:
    """The rule in the section `key`; None if it names none. Raises `ConfigValueError`."""
    choice = section.optional(
        "registration", "", take_text, _CHOICE, "invitation, domain, closed or open expected"
    )
    domains: tuple[str, ...] = section.optional("registration_domains", (), take_domains)
    if (choice == "domain") != bool(domains):
        raise ConfigValueError(
            f"{key}.registration_domains", "required with registration: domain, and not allowed otherwise"
        )
    return RegistrationRule(cast("Registration", choice), domains) if choice else None


def take_domains(key: str, value: object) -> tuple[str, ...]:
    """A list of mail domains, in lower case. Raises `ConfigValueError`."""
    domains = tuple(dict.fromkeys(take_text(key, each).lower() for each in take_items(key, value)))
    if len(domains) > MAX_MAIL_DOMAINS or not all(
        "@" not in each and is_address(f"x@{each}") for each in domains
    ):
        raise ConfigValueError(key, f"at most {MAX_MAIL_DOMAINS} mail domains such as example.org expected")
    return domains
