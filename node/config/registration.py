"""`bootstrap.registration` and `bootstrap.registration_domains` of cluster.yml: who may register on a new cluster."""

import re
from typing import cast

from deskraft.node.config.yaml_source import ConfigValueError, Section, take_items, take_text
from deskraft.statemachine.accounts.registration.model import Registration, RegistrationRule
from deskraft.statemachine.delivery.address_consent.rules import is_address
from deskraft.statemachine.limits import MAX_MAIL_DOMAINS

_CHOICE = re.compile(r"invitation|domain|closed|open")


def take_registration(key: str, section: Section) -> RegistrationRule | None:
    """Parse the registration rule from the bootstrap section, or return None if it has none. Raise `ConfigValueError` if it is invalid."""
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
    """Parse a list of email domains and return them in lower case. Raise `ConfigValueError` if it is invalid."""
    domains = tuple(dict.fromkeys(take_text(key, domain).lower() for domain in take_items(key, value)))
    if len(domains) > MAX_MAIL_DOMAINS or not all(
        "@" not in domain and is_address(f"x@{domain}") for domain in domains
    ):
        raise ConfigValueError(key, f"at most {MAX_MAIL_DOMAINS} mail domains such as example.org expected")
    return domains
