"""The page's texts about a new password or a logout name the access that the rules revoke."""

import pytest

from deskraft.statemachine.accounts.revocation.model import Access, Cause, ended_by
from tests.api.support.page_files import load_translations

PHRASES = {
    Access.TOKEN: "access tokens",
    Access.FEED: "calendar links",
    Access.PUSH: "browser notifications",
    Access.DEPUTY: "book for",
    Access.INVITATION: "invitations",
    Access.OWN_LINK: "work accounts",
}


@pytest.mark.parametrize(
    ("key", "cause"),
    [
        ("account.changed", Cause.PASSWORD_CHANGE),
        ("account.everywhereSure", Cause.LOG_OUT),
        ("reset.ends", Cause.RESET),
        ("security.notMeSure", Cause.NOT_ME),
        ("admin.resetHint", Cause.RESET),
        ("admin.endSessionsHint", Cause.LOG_OUT),
        ("admin.resetFactorsHint", Cause.FACTORS),
        ("admin.demoteHint", Cause.DEMOTION),
    ],
)
def test_text_names_exactly_the_access_that_ends(key: str, cause: Cause) -> None:
    text = load_translations("en")[key]
    named = {access for access, phrase in PHRASES.items() if phrase in text}
    assert named == ended_by(cause) & PHRASES.keys()
