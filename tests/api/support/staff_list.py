"""Shared helpers for the tests of staff list."""

from __future__ import annotations

from deskraft.api.app import SERVICES
from deskraft.statemachine.accounts.personal_invitations.rules import open_invitation
from tests.api.conftest import PASSWORD
from tests.api.support.import_ambiguities import questions, send
from tests.api.support.personal_invitations import ACCEPT, invite
from tests.api.support.registration import sends_mail

IDA, MAX = "ida@example.com", "max@example.com"
NOTIFICATIONS = "/api/v1/me/notifications"


def accounts(node):
    """Return each member's name, address, groups and whether they are blocked, by login."""
    state = node.replica.state
    return {
        user.login: (
            user.display_name,
            state.notifications.imported_address(user.id),
            state.accounts.groups_of(user.id),
            bool((status := state.accounts.statuses.get(user.id)) and status.blocked_at_ms),
        )
        for user in state.accounts.users.values()
        if user.login != "admin"
    }


def blocked(node):
    return [login for login, account in accounts(node).items() if account[3]]


def id_of(node, login):
    return node.replica.state.accounts.users_by_login[login]


def tally(view):
    assert view["lines"] == []
    return view["added"], view["changed"], view["left"], view["unchanged"]


def staff(*numbers):
    return "Name,Email\n" + "".join(f"Person {number},person{number}@example.com\n" for number in numbers)


async def answered(node, table, *choices, **terms):
    """Import the people, answering each question with the next choice."""
    answers = {}
    for choice in choices:
        question, offered = questions((await send(node, "people", table, answers=answers, **terms))["lines"])[
            0
        ]
        assert choice in offered
        answers[question] = choice
    return await send(node, "people", table, answers=answers, **terms)


async def joins(node, login):
    """Let the person accept a mailed invitation, and return an access token."""
    await sends_mail(node)
    await invite(node, node.importer)
    invitation = open_invitation(node.replica.state, id_of(node, login))
    code = node.client.app[SERVICES].invitation_secrets.new(invitation.id)
    assert (await node.post(ACCEPT, {"code": code, "password": PASSWORD})).ok
    return (await node.tokens(login))["access_token"]


async def confirms(node, token, address):
    code = node.client.app[SERVICES].address_codes.code(id_of(node, "ida"), address)
    assert (await node.post(f"{NOTIFICATIONS}/confirm", {"code": code}, token)).ok
