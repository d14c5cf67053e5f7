"""Lists the page's writes that replace stored values, and why none undoes a change made while its form was open.

A new write of this kind fails here until its file's row counts it. `api/web/lib/edits.js` has the helpers that it needs.
"""

import re
from pathlib import Path

SCREENS = Path(__file__).parents[3] / "api" / "web" / "screens"

# Every PUT and PATCH, and the POST endpoints that set a value instead of performing an act.
REPLACING = re.compile(
    r"""api\.(put|patch)\( | "(PUT|PATCH)",
      | (api\.post|send)\(.*?["/](limits|staff|note|last-day)["`]
      | api\.post\(.*?checkInPath""",
    re.VERBOSE,
)

# How a file protects the changes of others: the code that it must contain.
FRESH_COPY = r"\b(rebased|readFresh)\b"
ONLY_EDITS = r"\b(editSender|changedOf)\("
REVISION = r"etag: held\.etag"

# For each file: the number of its replacing writes, and either its protection or the reason why it needs none.
PROTECTED = {
    "account/messages.js": (1, FRESH_COPY),
    "account/name.js": (1, ONLY_EDITS),
    "account/people.js": (1, FRESH_COPY),
    "admin/changes.js": (1, REVISION),  # Every change of a space or its seats is sent here.
    "admin/factors.js": (1, ONLY_EDITS),
    "admin/leavers.js": (1, ONLY_EDITS),
    "admin/mails.js": (1, FRESH_COPY),
    "admin/person.js": (2, FRESH_COPY),
    "admin/person_limits.js": (1, FRESH_COPY),
    "admin/registration.js": (1, ONLY_EDITS),
    "admin/rules.js": (1, ONLY_EDITS),
    "admin/setup/rules.js": (1, ONLY_EDITS),
    "admin/sso.js": (2, FRESH_COPY),
    "admin/webhooks.js": (1, ONLY_EDITS),
    "answers/edit.js": (2, ONLY_EDITS),
    "book/company.js": (1, FRESH_COPY),
    "book/preferences.js": (1, FRESH_COPY),
    "desk/actions.js": (1, ONLY_EDITS),
    "mine/notes.js": (1, ONLY_EDITS),
}
EXEMPT = {
    "account/visibility.js": (2, "Each control sends only its own value, when the user changes it."),
    "admin/groups.js": (1, "The name is sent only if it was edited."),
    "admin/import_job.js": (1, "It uploads the caller's own file."),
    "admin/organisation.js": (1, "It sends only the fields that differ from the loaded ones."),
    "admin/picture.js": (2, "A picture is sent only if the user has chosen one."),
    "admin/setup/steps.js": (1, "The name is sent only if it was edited."),
    "desk/assignments.js": (1, "The last day is one value, which the user has just chosen."),
    "rooms/attendees.js": (2, "It sends additions and removals, and the title only if it was edited."),
    "week/question.js": (1, "Each button sends its own value."),
}


def test_every_replacing_write_is_listed():
    counts = {
        path.relative_to(SCREENS).as_posix(): count
        for path in SCREENS.rglob("*.js")
        if (count := len(REPLACING.findall(path.read_text(encoding="utf-8"))))
    }
    assert counts == {name: count for name, (count, _) in (PROTECTED | EXEMPT).items()}


def test_listed_forms_have_their_protection():
    unprotected = [
        name
        for name, (_, protection) in PROTECTED.items()
        if not re.search(protection, (SCREENS / name).read_text(encoding="utf-8"))
    ]
    assert not unprotected
