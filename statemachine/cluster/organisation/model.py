"""The organisation's name and logo, which emails and pages show, and the commands that change them."""

from typing import Literal

from deskraft.statemachine.accounts.registration.model import RegistrationRule
from deskraft.statemachine.record import Record


class Logo(Record, frozen=True):
    """An image without metadata. `width` and `height` are in pixels. WebP is not allowed, because Outlook does not show it."""

    media_type: Literal["image/png", "image/jpeg"]
    width: int
    height: int
    content: bytes


class Organisation(Record, frozen=True):
    """The organisation that runs the cluster. `name` is empty until an administrator sets it.

    `logo_has_name` says whether the logo shows the name, and is None if no administrator has said so.
    """

    name: str = ""
    logo: Logo | None = None
    revision: str = ""
    logo_has_name: bool | None = None


class SetOrganisation(Record, frozen=True, tag=530):
    """Change the organisation's name or logo; None leaves a value unchanged.

    `registration` is a registration policy from the same request, so that all of its settings change or none does.
    Another logo discards the stored `logo_has_name`.
    """

    name: str | None
    logo: Logo | None = None
    removes_logo: bool = False
    registration: RegistrationRule | None = None
    logo_has_name: bool | None = None


class SeedOrganisation(Record, frozen=True, tag=531):
    """Set the initial name and the spaces' addresses from cluster.yml. Proposed by the leader; applies once.

    `addresses` holds pairs of a space id and its address. The bootstrap cannot carry them, because it runs under version 1.
    """

    name: str
    addresses: tuple[tuple[str, str], ...]


OrganisationCommand = SetOrganisation | SeedOrganisation
