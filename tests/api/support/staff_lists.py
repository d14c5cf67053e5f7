"""Writes staff lists, imports them as a nightly job does, and shows what became of the accounts.

The imports use the token in `node.importer`, which the first call of `import_table` sets to an administrator's.
"""

from deskraft.api.app import SERVICES
from deskraft.node.delivery.mail.staff_lists import reset_advice
from deskraft.statemachine.accounts.personal_invitations.rules import open_invitation
from deskraft.statemachine.delivery.notifications.rules import addressee
from tests.api.conftest import PASSWORD
from tests.api.support.delivery import open_mail_sink
from tests.api.support.imports import import_table, questions
from tests.api.support.invitations import invite_people
from tests.api.support.paths import ACCEPT_INVITATION, NOTIFICATIONS, USERS

IDA = "ida@example.com"
MAX = "max@example.com"
NEW_ADDRESS = "horn@example.com"
HEAD = "Employee ID,Name,Email,Department,Status\n"
OTHERS = "".join(f"9{number},Other {number},other{number}@example.com,Sales,Active\n" for number in range(6))
UNKNOWN_STATUS = "Seconded"


def staff_row(employee_id=1, name="Ida Falk", address=IDA, team="Sales", status="Active"):
    return f"{employee_id},{name},{address},{team},{status}\n"


def staff_table(*numbers):
    return "Name,Email\n" + "".join(f"Person {number},person{number}@example.com\n" for number in numbers)


def table_without_ids(*rows):
    return staff_table(*range(10)) + "".join(f"{line}\n" for line in rows)


async def sync_list(node, *rows, **terms):
    return await import_table(node, "people", HEAD + OTHERS + "".join(rows), **{"sync": True} | terms)


async def sync_with_hold(node, *rows, **terms):
    return await import_table(
        node, "people", table_without_ids(*rows), **{"sync": True, "hold": True} | terms
    )


async def import_with_answers(node, table, *choices, **terms):
    """Import the people, answering each question with the next choice."""
    answers = {}
    for choice in choices:
        question, offered = questions(
            (await import_table(node, "people", table, answers=answers, **terms))["lines"]
        )[0]
        assert choice in offered
        answers[question] = choice
    return await import_table(node, "people", table, answers=answers, **terms)


def people_counts(view):
    assert view["lines"] == []
    return view["added"], view["changed"], view["left"], view["unchanged"]


def warnings_of(view):
    return [(line["code"], line["value"]) for line in view["warnings"]]


def line_codes(lines):
    return [line["code"] for line in lines]


async def held_row_notices(node):
    inbox = await (await node.get("/api/v1/me/inbox", node.importer)).json()
    return sorted(
        item["data"]["waiting"] for item in inbox["items"] if item["type"] == "deskraft.user.rows-held"
    )


def account_summaries(node):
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


def blocked_logins(node):
    return [login for login, account in account_summaries(node).items() if account[3]]


def id_by_login(node, login):
    return node.replica.state.accounts.users_by_login[login]


async def accept_invitation(node, login):
    """Let the person accept a mailed invitation, and return an access token."""
    await open_mail_sink(node)
    await invite_people(node, node.importer)
    invitation = open_invitation(node.replica.state, id_by_login(node, login))
    code = node.client.app[SERVICES].invitation_secrets.new(invitation.id)
    assert (await node.post(ACCEPT_INVITATION, {"code": code, "password": PASSWORD})).ok
    return (await node.tokens(login))["access_token"]


def present_code(node, login, address):
    """Return the code that an email to the address would have now."""
    user_id = id_by_login(node, login)
    epoch = node.replica.state.notifications.settings[user_id].code_epoch
    return node.client.app[SERVICES].address_codes.code(user_id, address, epoch)


async def confirm_idas_address(node, token, address):
    code = present_code(node, "ida", address)
    assert (await node.post(f"{NOTIFICATIONS}/confirm", {"code": code}, token)).ok


async def administer(node, login, action, body=None):
    assert (await node.post(f"{USERS}/{id_by_login(node, login)}/{action}", body or {}, node.importer)).ok


async def reset_goes_to(node, name):
    """Ask for a reset link, and return the login of the account that it would open, or None."""
    state = node.replica.state
    before = dict(state.accounts.resets)
    await node.post("/api/v1/auth/reset", {"login": name})
    opened = (user_id for user_id, reset in state.accounts.resets.items() if reset != before.get(user_id))
    return next((state.accounts.users[user_id].login for user_id in opened), None)


async def register_outside_the_list(node):
    """Make Ida an administrator who chose her address, and whom no list has named."""
    await open_mail_sink(node)
    await node.register("ida")
    token = (await node.tokens("ida"))["access_token"]
    await node.put("/api/v1/me/display-name", {"display_name": "Ida Falk"}, token)
    await node.put(NOTIFICATIONS, {"address": IDA, "language": "en"}, token)
    await confirm_idas_address(node, token, IDA)
    node.replica.advance(86_401)
    node.importer = await node.admin()
    await administer(node, "ida", "promote")
    assert await reset_goes_to(node, IDA) == "ida"


async def advice_for(node, name):
    """Use "Forgot password", which must make no link. Return the address and the opening of the email, or None."""
    assert await reset_goes_to(node, name) is None
    state = node.replica.state
    index, position, event = state.feed.after((state.index, -1), 10)[0]
    to = addressee(state, (index, position), event)
    if to is None:
        return None
    mail = reset_advice(state, event.user_id, event.advice)
    assert (mail.page, mail.code) == (None, "")
    return to.address, mail.opening
