"""The registry of client commands, which the `deskraft` console script offers alongside `deskraft node`.

The commands are in `commands/`, one module per feature. Each is a thin wrapper around one or two calls of
`_async_client.Client`. Shared options and error handling are in `context.py`, output formatting in `render.py` and
`render_floor_plan.py`, and hints for errors in `hints.py`.
"""

from __future__ import annotations

import click

from deskraft.client.cli import completion, typed_arguments
from deskraft.client.cli.commands.accounts import (
    audit,
    choices,
    deletion,
    display_names,
    factors,
    groups,
    password_recovery,
    registration,
    security_log,
    service_accounts,
    sessions,
    sso,
    tokens,
    users,
)
from deskraft.client.cli.commands.booking import (
    assignments,
    availability,
    baskets,
    bookings,
    checkin,
    front_desk,
    month,
    moves,
    passes,
    reports,
    rooms,
    series,
    waitlist,
    week,
    who_is_in,
)
from deskraft.client.cli.commands.cluster import backups, doctor, keys, lost_segments, members, upgrades
from deskraft.client.cli.commands.delivery import (
    calendars,
    events,
    mail_texts,
    notifications,
    sinks,
    webhooks,
)
from deskraft.client.cli.commands.imports import imports
from deskraft.client.cli.commands.spaces import organisation, spaces

for _command in (
    *backups.CLUSTER_COMMANDS,
    *doctor.CLUSTER_COMMANDS,
    lost_segments.give_up_segment,
    upgrades.upgrade,
):
    members.cluster.add_command(_command)

# Shell completion lists the commands in this order.
COMMANDS: dict[str, click.Command] = {
    "login": sessions.login,
    "register": registration.register,
    "whoami": sessions.whoami,
    "logout": sessions.logout,
    "week": week.week,
    "seats": availability.seats,
    "book": bookings.book,
    "cancel": bookings.cancel,
    "undo": moves.undo,
    "history": bookings.history,
    "security-log": security_log.security_log,
    "factor": factors.factor,
    "password": users.password,
    "forgot": password_recovery.forgot,
    "sessions": sessions.sessions,
    "erase": deletion.erase,
    "user": users.user,
    "audit": audit.audit,
    "token": tokens.token,
    "key": keys.key,
    "service": service_accounts.service,
    "sso": sso.sso,
    "group": groups.group,
    "registration": registration.registration,
    "invitation": registration.invitation,
    "notifications": notifications.notifications,
    "passes": passes.passes,
    "room": rooms.room,
    "basket": baskets.basket,
    "move": moves.move,
    "end": moves.end,
    "steps": bookings.steps,
    "series": series.series,
    "name": display_names.set_name,
    "people": display_names.people,
    "favourites": choices.favourites,
    "deputies": choices.deputies,
    "away": series.away,
    "visibility": choices.visibility,
    "directory": choices.directory,
    "locale": choices.locale,
    "colleagues": choices.colleagues,
    "who": who_is_in.who,
    "assignment": assignments.assignment,
    "waitlist": waitlist.waitlist,
    "checkin": checkin.checkin,
    "note": front_desk.note,
    "grace": checkin.grace,
    "no-show": checkin.no_show,
    "free": checkin.free,
    "taken": backups.taken,
    "report": reports.report,
    "month": month.month,
    "events": events.events,
    "import": imports.import_,
    "export": imports.export,
    "mail-text": mail_texts.mail_text,
    "calendar": calendars.calendar,
    "organisation": organisation.organisation,
    "space": spaces.space,
    "webhook": webhooks.webhook,
    "sink": sinks.sink,
    "completion": completion.completion,
    "cluster": members.cluster,
}

for _command in COMMANDS.values():
    typed_arguments.install(_command)

# The commands that `deskraft --help` lists, in order.
EVERYDAY = (
    "demo",
    "register",
    "login",
    "week",
    "seats",
    "book",
    "history",
    "move",
    "cancel",
    "checkin",
    "room",
    "who",
    "cluster",
)

# The sections of `deskraft --help-all`, in order. Unlisted commands go in the last section.
SECTIONS: dict[str, tuple[str, ...]] = {
    "Get started": ("register", "login", "whoami", "logout", "completion"),
    "Seats and bookings": (
        "week",
        "seats",
        "who",
        "people",
        "book",
        "history",
        "cancel",
        "undo",
        "move",
        "end",
        "steps",
        "checkin",
        "note",
        "events",
    ),
    "More than one booking": ("room", "basket", "series", "away", "waitlist", "assignment", "calendar"),
    "Your account": (
        "name",
        "passes",
        "favourites",
        "deputies",
        "visibility",
        "directory",
        "locale",
        "colleagues",
        "password",
        "factor",
        "forgot",
        "sessions",
        "security-log",
        "token",
        "notifications",
        "export",
        "erase",
    ),
    "For administrators": (
        "organisation",
        "space",
        "user",
        "group",
        "registration",
        "invitation",
        "sso",
        "key",
        "service",
        "grace",
        "no-show",
        "free",
        "import",
        "report",
        "month",
        "audit",
        "mail-text",
        "webhook",
        "sink",
    ),
    "The cluster": ("demo", "init", "node", "cluster", "migrate", "taken"),
    "More": (),
}
