"""The name and logo under which emails and pages appear."""

from html import escape
from typing import NamedTuple

from deskraft.statemachine.cluster.organisation.model import Logo
from deskraft.statemachine.state import State

PRODUCT = "Deskraft"
LOGO_BOX = 160, 40  # The largest width and height at which a logo is shown, in CSS pixels.
# A logo that is this many times as wide as it is high is taken to show the name, unless an administrator says otherwise.
WORDMARK_RATIO = 2


class Brand(NamedTuple):
    """An organisation's name and logo. `logo_path` is the logo's URL path below the base path, or "" if there is no logo."""

    name: str = PRODUCT
    logo: Logo | None = None
    logo_path: str = ""
    logo_has_name: bool = False  # If true, the logo is shown in place of the name.

    def image(self, url: str, attributes: str = "") -> str:
        """Return the logo's HTML element, or "". Its size is in attributes, because Outlook ignores an image's styles."""
        if self.logo is None:
            return ""
        sides = self.logo.width, self.logo.height
        scale = min(1, *(limit / side for limit, side in zip(LOGO_BOX, sides, strict=True)))
        width, height = (max(1, round(side * scale)) for side in sides)
        alt = escape(self.name) if self.logo_has_name else ""
        return f'<img src="{url}" width="{width}" height="{height}" alt="{alt}"{attributes}>'


def brand_of(state: State) -> Brand:
    """Return the cluster's brand. Until the organisation has a name, the first space that is not retired lends its name."""
    organisation, rules = state.organisation, state.spaces.rules
    names = (
        space.name
        for space in state.spaces.by_id.values()
        if space.id not in rules or not rules[space.id].retired
    )
    path = f"/api/v1/logo?revision={organisation.revision}" if organisation.logo else ""
    logo = organisation.logo
    if logo is None:
        has_name = False
    elif organisation.logo_has_name is None:
        has_name = logo.width >= WORDMARK_RATIO * logo.height
    else:
        has_name = organisation.logo_has_name
    return Brand(organisation.name or next(names, PRODUCT), logo, path, has_name)
