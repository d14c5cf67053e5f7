"""Request bodies for cluster administration."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from deskraft.api.core.routing.bodies import MAX_NAME_CHARACTERS, Body, Name

MAX_ADDRESS_CHARACTERS = 300  # the longest host name, brackets and a port


class AddMemberBody(Body, frozen=True):
    """A new member: its id, and where it will listen for its peers and for clients, as in cluster.yml."""

    id: Annotated[str, Meta(max_length=MAX_NAME_CHARACTERS, examples=["n4"])]
    raft: Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS, examples=["10.0.0.4:7001"])]
    api: Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS, examples=["10.0.0.4:8001"])]


class ReplaceBody(Body, frozen=True):
    """The disk to revoke; the body is optional."""

    incarnation: Annotated[
        Name | None, Meta(description="The request has no effect if the member already has a different disk.")
    ] = None


class TransferBody(Body, frozen=True):
    """The new leader; the body is optional."""

    to: Annotated[Name | None, Meta(description="A voter. The most caught-up one when left out.")] = None


class UpgradeBody(Body, frozen=True):
    """Whether to hold the cluster at its version, whatever releases its members run."""

    held: bool
