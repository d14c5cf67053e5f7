"""Shared helpers for the tests of series emails."""

from msgspec.structs import replace

BOB_AS_GUEST = {"name": "Bob", "email": "bob@example.org"}


async def set_list(team, path, attendees, name):
    """Set the attendees before the member has confirmed the address, so that the API cannot merge the entries that have it."""
    settings = team.state.notifications.settings[team.ids[name]]
    team.state.notifications.put_settings(replace(settings, address="earlier@example.org"))
    method, url = ("patch", path) if "series" in path else ("put", f"{path}/attendees")
    await team.send(method, url, {"attendees": attendees})
    team.state.notifications.put_settings(settings)
