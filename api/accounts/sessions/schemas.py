"""Request bodies for registering and logging in."""

from typing import Annotated

from msgspec import Meta

from deskraft.api.auth.proof_of_work import ProvenBody
from deskraft.api.core.routing.bodies import MAX_SECRET_CHARACTERS, Body
from deskraft.api.core.views.people import DisplayName


class RegisterBody(ProvenBody, frozen=True, omit_defaults=True):
    """A new user."""

    login: Annotated[str, Meta(description="3 to 64 letters of one script, digits and . _ @ + -")]
    password: Annotated[str, Meta(description="8 to 128 characters, not a common one.")]
    invitation: Annotated[
        Annotated[str, Meta(max_length=MAX_SECRET_CHARACTERS)] | None,
        Meta(description="The code of an invitation, where one is needed."),
    ] = None
    display_name: DisplayName | None = None


class SignInBody(Body, frozen=True):
    """The login and password for a sign-in from the web page."""

    login: str
    password: Annotated[str, Meta(max_length=1024)]


class LoginBody(SignInBody, frozen=True):
    """The credentials for a log-in."""

    device_token: Annotated[
        Annotated[str, Meta(max_length=200)] | None,
        Meta(
            description="A token from an earlier log-in. "
            "With it, failed attempts by others do not delay this log-in."
        ),
    ] = None


class RefreshBody(Body, frozen=True):
    """The refresh token to exchange."""

    refresh_token: Annotated[str, Meta(max_length=512)]
