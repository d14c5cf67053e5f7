"""Names the service accounts' tokens of an administrator who is blocked, demoted or deleted."""

from deskraft.client.errors import Refused
lazy from deskraft.client._async_client import Client


async def secret_lines(client: Client, user_id: str) -> list[str]:
    """Return the lines that name the user's tokens that end with the role, and those that stay.

    Call it before the role ends.
    """
    try:
        profile = await client.people.user(user_id)
    except Refused:
        return []  # The change itself reports the refusal, or repeats its earlier result.
    lines = []
    for title, ends in (
        ("These tokens that they made end, because they manage people:", True),
        ("These tokens that they made keep working, but cannot unblock them:", False),
    ):
        if secrets := [secret for secret in profile.made_secrets if secret.ends_with_role == ends]:
            lines += [title, *(f"  {secret.service}: {secret.name} ({secret.id})" for secret in secrets)]
    return lines
