"""The English, Russian and German vocabulary of imported tables: headings, statuses, and yes/no values.

Besides common office terms, it includes the terms used by:

- Deskraft's own downloads, taken from the web page's translations;
- MRBS: the report of `web/report.php`, with `web/lang/lang.{en,ru,de}`;
- LibreBooking: `tpl/Admin/*/*_csv.tpl`, with `lang/{en_us,en_gb,ru_ru,de_de}.php`.

Synonyms are separated by commas, and are compared after normalisation by `key_of`.
"""

import json
import re
import unicodedata
from collections.abc import Mapping
from functools import cache, lru_cache
from importlib.resources import files
from typing import Literal

What = Literal["people", "seats", "bookings", "closures", "passes", "assignments"]
JobWhat = Literal["people", "seats", "bookings"]  # The tables that an import job takes.

_SPACE = (
    "space_id, space, coworking, schedule, area, site, коворкинг, пространство, площадка, планировщик, корпус, "
    "terminplan, bereich, @history.column.space"
)
_SEAT = (
    "seat_id, desk id, seat, desk, seat number, desk number, seat no, desk no, workplace, id места, код места, место, "
    "рабочее место, номер места, стол, номер стола, platz id, platz, arbeitsplatz, sitzplatz, platznummer, platz nr, "
    "schreibtisch, tisch, @history.column.seat"
)
_NAME = "name, seat name, desk name, название, наименование, название места, имя, bezeichnung"
_ROOM = "room, resource, room name, помещение, переговорная, комната, ресурс, raum, ressource"
_LOGIN = "login, username, логин, имя пользователя, учётная запись, benutzername, anmeldename, benutzerkonto"
EMAIL = (
    "email, email address, work email, business email, mail, mail address, primary email, электронная почта, почта, эл почта, "
    "адрес электронной почты, рабочая почта, электронный адрес, емейл, email adresse, mailadresse"
)
PRINCIPAL_NAME = "user principal name, upn, имя участника-пользователя, benutzerprinzipalname"
EMPLOYEE_ID = (
    "employee id, employee number, employee no, employee #, employee code, emp id, staff id, staff number, worker id, "
    "personnel number, payroll number, associate id, object id, табельный номер, таб номер, таб №, табельный №, id сотрудника, "
    "код сотрудника, идентификатор сотрудника, personalnummer"
)
FIRST_NAME = "first name, given name, forename, имя, vorname"
LAST_NAME = "last name, surname, family name, фамилия, nachname, familienname"
_STATUS = "status, статус, состояние, zustand"
_ACTIVE = "active, активно, активен, aktiv"
_CANCELLED = "cancelled, canceled, отменена, отмена, storniert"
DATE = "date, day, дата, день, число, datum, tag"
_FIRST_DATE = (
    "start date, begin date, date from, from date, дата начала, дата с, anfangsdatum, startdatum, datum von"
)
_LAST_DATE = (
    "end date, date to, to date, дата окончания, дата завершения, дата конца, дата по, enddatum, datum bis"
)
FROM = "begin, start, starts, from, начало, с, от, beginn, anfang, von, ab"
UNTIL = "end, ends, until, to, till, through, конец, окончание, завершение, до, по, ende, bis"
_START_TIME = "start time, begin time, time from, время начала, время с, startzeit, anfangszeit, uhrzeit von"
_END_TIME = (
    "end time, time to, время окончания, время завершения, время конца, время до, endzeit, uhrzeit bis"
)
_TIME = "time, slot, время, zeit, uhrzeit, zeitraum"
_NOTE = (
    "note, notes, comment, comments, заметка, примечание, комментарий, notiz, bemerkung, kommentar, anmerkung"
)

# For each table type, maps each field to its accepted headings in order of preference. Earlier fields are matched first, and a
# column maps to at most one field.
HEADINGS: Mapping[What, Mapping[str, str]] = {
    "people": {
        "login": f"{_LOGIN}, user, account, пользователь, benutzer",
        "employee_id": EMPLOYEE_ID,
        "display_name": "display_name, full name, name, отображаемое имя, фио, полное имя, имя и фамилия, фамилия и имя, "
        "фамилия имя, сотрудник, employee name, employee, worker, staff member, фамилия имя отчество, работник, "
        "фамилия,имя,отчество, last name,first name, anzeigename, angezeigter name, vollständiger name",
        "first_name": FIRST_NAME,
        "last_name": LAST_NAME,
        "email": f"{EMAIL}, proxy addresses, прокси-адреса",
        "principal_name": PRINCIPAL_NAME,
        "groups": "groups, group, группы, группа, gruppen, gruppe",
        "team": "team, teams, department, команда, отдел, подразделение, подразделения, abteilung",
        "blocked": "blocked, disabled, inactive, suspended, deactivated, terminated, block credential, block sign in, "
        "block sign in [accountEnabled], sign-in blocked, account disabled, account suspended, is blocked, is disabled, "
        "is suspended, is terminated, has left, leaver, заблокирован, заблокирована, блокировка, отключён, уволен, уволен(а), "
        "gesperrt, blockiert",
        "active": "active, enabled, is active, is enabled, account enabled, account active, active status, employed, "
        "currently employed, still employed, current, current employee, активен, активный, активность, работает, действующий, "
        "включён, aktiv",
        "status": f"{_STATUS}, employment status, employee status, worker status, hr status, staff status, account status, "
        "user status, member status, membership status, position status, статус сотрудника, состояние сотрудника, "
        "статус пользователя, статус учётной записи, beschäftigungsstatus, mitarbeiterstatus",
        "left_on": "left_on, left, termination date, term date, date of termination, terminated on, leaving date, date of leaving, "
        "date left, exit date, separation date, end date, employment end date, end of employment, contract end, contract ends, "
        "contract end date, last day, last working day, last day of work, дата увольнения, последний рабочий день, "
        "дата окончания договора, austritt, austrittsdatum",
        "account_control": "user account control",
        "account_type": "user type, account type, recipient type details, object class, employee type, тип пользователя, "
        "тип учётной записи, benutzertyp",
        "system_account": "is critical system object, system account, service account, is service account, is bot",
        "role": "role, роль, права, rolle, rechte",
        "staff_of": "staff_of, staff",
    },
    "seats": {
        "space": _SPACE,
        "seat": f"{_SEAT}, {_NAME}, {_ROOM}, id, code, number, код, номер, nummer, meeting room",
        "label": f"label, {_NAME}, подпись, метка, beschriftung, {_SEAT}",
        "zone": f"zone, location, зона, расположение, standort, lage, {_ROOM}",
        "floor": "floor, level, этаж, etage, stockwerk, geschoss",
        "attributes": "attributes, features, amenities, свойства, атрибуты, оснащение, ausstattung, merkmale",
        "x": "x",
        "y": "y",
        "turn": "turn, rotation, поворот, drehung",
        "width": "width",
        "height": "height",
        "offset_x": "offset_x",
        "offset_y": "offset_y",
        "kind": "kind, вид",
        "capacity": "capacity, max participants, вместимость, kapazität",
        "fields": "fields, поля, felder",
        "retired": "retired, hidden, archived, disabled, выведено, убрано, скрыто, в архиве, архив, stillgelegt, archiviert",
        "active": "active, enabled, активно, активен, aktiv",
        "status": _STATUS,
    },
    "bookings": {
        "space": _SPACE,
        "seat": f"{_SEAT}, resource, {_ROOM}, meeting room",
        "starts": f"starts_at, begin, {_START_TIME}, {FROM}, enter, @history.column.starts_at",
        "ends": f"ends_at, end, {_END_TIME}, {UNTIL}, leave, @history.column.ends_at",
        "date": f"{_FIRST_DATE}, {DATE}, booking date, дата брони, дата бронирования",
        "end_date": _LAST_DATE,
        "time": _TIME,
        "duration": "duration, length, duration hours, duration in hours, duration minutes, duration in minutes, duration min, hours, "
        "minutes, длительность, продолжительность, часы, часов, минуты, минут, dauer, stunden, minuten",
        "timezone": "timezone, часовой пояс, zeitzone, @history.column.timezone",
        "status": f"{_STATUS}, booking status, статус брони, статус бронирования, @history.column.status",
        "approval": "approval status, статус утверждения, genehmigungsstatus",
        "cancelled": _CANCELLED,
        "passes_paid": "passes paid, @history.column.passes_paid",
        "login": _LOGIN,
        "email": EMAIL,
        "guest": "guest, guest name, гость, имя гостя, gast",
        "who": "user, who, for, booked for, person, member, employee, name, full name, пользователь, для кого, кто, сотрудник, "
        "резидент, клиент, фио, имя, benutzer, für wen, mitarbeiter, mitglied, who it’s for, @history.column.who",
        "first_name": FIRST_NAME,
        "last_name": LAST_NAME,
        "creator": "created by, booked by, создатель, автор, erstellt von, gebucht von",
        "note": f"note, title, brief description, {_NOTE}, subject, название, краткое описание, тема, titel, kurzbeschreibung, "
        "betreff, @history.column.note",
        "description": "description, full description, описание, полное описание, подробное описание, beschreibung, "
        f"vollständige beschreibung, {_NOTE}",
        "attendees": "attendees, participants, invitees, участники, приглашённые, teilnehmer",
        "created": "created, created_at, создан, erzeugt",
    },
    "passes": {
        "login": f"{_LOGIN}, user, member, пользователь, benutzer",
        "email": EMAIL,
        "who": "full name, name, member name, person, employee, customer, фио, имя, резидент, клиент, сотрудник, mitglied",
        "first_name": FIRST_NAME,
        "last_name": LAST_NAME,
        "group": "group, team, группа, команда, gruppe",
        "unit": "unit, единица, вид, einheit",
        "amount": "amount, balance, passes, remaining, left, количество, остаток, anzahl, guthaben",
        "desk_days": "desk_days",
        "room_hours": "room_hours",
        "desk_hours": "desk_hours, часы за столом, platzstunden",
        "expires_on": "expires_on, expires, expiry, expiry date, истекает, сгорает, срок действия, läuft ab, verfällt",
        "valid_until": "valid_until, действует до, gültig bis",
        "status": _STATUS,
        "active": _ACTIVE,
        "cancelled": _CANCELLED,
    },
    "assignments": {
        "space": _SPACE,
        "seat": _SEAT,
        "login": f"{_LOGIN}, user, holder, member, name, пользователь, резидент, сотрудник, фио, benutzer",
        "email": EMAIL,
        "first_name": FIRST_NAME,
        "last_name": LAST_NAME,
        "from": f"from, first day, первый день, erster tag, {_FIRST_DATE}, {FROM}",
        "until": f"until, last day, последний день, letzter tag, {_LAST_DATE}, {UNTIL}",
        "weekdays": "weekdays, days, дни недели, дни, wochentage, tage",
        "released": "released, given away, отданные дни, freigegeben",
        "status": _STATUS,
        "active": _ACTIVE,
        "cancelled": _CANCELLED,
    },
    "closures": {
        "space": _SPACE,
        "first": f"first, first day, первый день, erster tag, {_FIRST_DATE}, {DATE}, dates, даты, период, "
        f"holiday date, дата праздника, {FROM}",
        "last": f"last, last day, последний день, letzter tag, {_LAST_DATE}, {UNTIL}",
        "opens": f"opens, open, opening, opens at, opening time, открытие, время открытия, начало работы, öffnet, öffnung, {_START_TIME}",
        "closes": f"closes, close, closing, closes at, closing time, закрытие, время закрытия, конец работы, schließt, schließung, {_END_TIME}",
        "hours": f"hours, opening hours, часы, часы работы, время работы, режим работы, öffnungszeiten, öffnungszeit, {_TIME}",
        "reason": "reason, name, holiday, holiday name, причина, название, праздник, название праздника, "
        f"grund, anlass, feiertag, bezeichnung, {_NOTE}, description, описание, beschreibung",
        "kind": "kind, вид, art",
        "status": _STATUS,
        "active": _ACTIVE,
        "cancelled": _CANCELLED,
    },
}  # fmt: skip

# For each kind of cell value, maps each canonical value to its accepted spellings.
_VALUES: Mapping[str, Mapping[str, str]] = {
    "flag": {
        "yes": "yes, y, true, 1, x, да, д, истина, ja, j, wahr, +, ✓, ✔",
        "no": "no, n, false, 0, нет, н, ложь, nein, falsch, -, –, —",
    },
    "booking": {
        "confirmed": "confirmed, approved, booked, active, expected, here, not here yet, подтверждена, подтверждено, подтверждён, "
        "утверждённый, утверждена, забронировано, активна, ждём, на месте, ещё нет, bestätigt, genehmigt, gebucht, erwartet, "
        "reserved, accepted, scheduled, upcoming, checked in, забронирована, зарезервировано, зарезервирована, "
        "запланировано, запланирована, reserviert, angenommen, geplant, eingecheckt, "
        "@history.csv.confirmed, @desk.csv.confirmed, @desk.csv.here, @desk.csv.late",
        "completed": "completed, finished, завершена, завершено, закончилась, abgeschlossen, beendet, @history.csv.completed, "
        "@desk.csv.completed",
        "cancelled": "cancelled, canceled, deleted, ended early, отменена, отменено, отменён, отмена, закончилась раньше, storniert, "
        "abgesagt, @history.csv.cancelled, @desk.csv.cancelled",
        "released": "released, released: no check-in, no-show, снята: не отметились, неявка, nicht erschienen, @history.csv.released, "
        "@desk.csv.released",
        "requested": "requested, pending, awaiting approval, waiting for approval, to approve, ожидающий утверждения, "
        "ждёт подтверждения, ожидает подтверждения, ждёт ответа, genehmigung ausstehend, ausstehend, @history.csv.requested, "
        "@desk.csv.requested",
        "declined": "declined, rejected, not approved, отклонена, отклонено, не подтверждена, abgelehnt, @history.csv.declined, "
        "@desk.csv.declined",
    },
    "pass_unit": {
        "day": "day, days, desk day, desk days, день, дни, дня, дней, днях, tag, tage, tagen",
        "room_hour": "room_hour, room hours, часы переговорных",
        "desk_hour": "desk_hour, desk hours, часы за столом, часов за столом, platzstunden",
        "hour": "hour, hours, h, hrs, ч, часа, часах, std, час, часы, часов, stunde, stunden",
    },
    "duration_unit": {
        "hours": "h, hr, hrs, hour, hours, ч, час, часа, часов, часы, часах, std, stunde, stunden",
        "minutes": "m, min, mins, minute, minutes, м, мин, минута, минуты, минут, минутах, minuten",
    },
    "weekday": {
        "mon": "mon, monday, пн, понедельник, mo, montag",
        "tue": "tue, tuesday, вт, вторник, di, dienstag",
        "wed": "wed, wednesday, ср, среда, mi, mittwoch",
        "thu": "thu, thursday, чт, четверг, do, donnerstag",
        "fri": "fri, friday, пт, пятница, fr, freitag",
        "sat": "sat, saturday, сб, суббота, sa, samstag",
        "sun": "sun, sunday, вс, воскресенье, so, sonntag",
    },
    "usable": {
        "yes": "active, available, enabled, активен, активна, активно, активный, доступен, доступно, работает, aktiv, verfügbar",
        "no": "inactive, blocked, disabled, suspended, deleted, pending, hidden, unavailable, retired, archived, неактивен, "
        "неактивна, неактивно, неактивный, заблокирован, заблокирована, отключён, уволен, уволена, удалён, в ожидании, скрыт, "
        "скрыто, недоступен, недоступно, inaktiv, gesperrt, deaktiviert, ausstehend, versteckt, nicht verfügbar",
    },
    "employment": {
        "left": "terminated, left, leaver, resigned, dismissed, former, former employee, ex-employee, offboarded, separated, "
        "retired, уволен, уволена, уволен(а), уволился, уволилась, не работает, "
        "бывший сотрудник, увольнение, ув., ausgeschieden, ausgetreten, leavers, former employees, former staff, "
        "terminated employees, уволенные, уволенные сотрудники, бывшие сотрудники",
        "suspended": "deactivated, deprovisioned, suspended, inactive, inactive employees",
        "stays": "employed, current, hired, onboarding, probation, full-time, part-time, on leave, работает, работа, принят, "
        "принята, в штате, действующий, испытательный срок, отпуск, в отпуске, командировка, болезнь, beschäftigt, "
        "leave, вн. совм., совм., осн., contractor, intern, member, invited member, admin, owner, primary owner, "
        "отпуск основной, отпуск по уходу за ребёнком, отпуск по беременности и родам",
    },
    "outsider": {
        "guest": "guest, guest user, guest mail user, single-channel guest, multi-channel guest, гость, gast",
        "system": "bot, system, system account, service, service account, computer, shared mailbox, room mailbox, "
        "equipment mailbox, discovery mailbox, бот, служебная, служебная учётная запись, dienstkonto",
    },
    "blank": {"blank": "-, –, —, ?, n/a, #n/a, #н/д, #nv, none, null, unknown, tbd, нет, н/д, нет данных, отсутствует"},
    "role": {"user": "user, member, пользователь, участник, резидент, benutzer, mitglied"},
    "attribute": {
        "monitor": "monitor, монитор, bildschirm",
        "window": "window, у окна, окно, fenster",
        "quiet": "quiet, тихое, тихо, ruhig",
        "accessible": "accessible, без барьеров, barrierefrei",
    },
    "validity": {
        "ended": "ended, expired, terminated, void, used, истёк, истекло, закончилось, завершено, abgelaufen, beendet, gekündigt",
        "valid": "valid, current, assigned, paid, действует, закреплено, оплачено, gültig, bezahlt",
    },
    "end": {
        "never": "never, no end, no expiry, none, unlimited, indefinite, permanent, open, open-ended, ∞, -, –, —, бессрочно, никогда, "
        "нет, nie, unbefristet, unbegrenzt, offen",
    },
    "holder": {"vacant": "-, –, —, free, vacant, unassigned, n/a, свободно, свободен, frei"},
    "time": {"all-day": "all day, whole day, full day, весь день, целый день, ganztägig, ganztags, ganzer tag"},
    "hours": {"closed": "closed, закрыто, выходной, geschlossen, -, –, —"},
}  # fmt: skip

Kind = Literal[
    "flag",
    "weekday",
    "booking",
    "pass_unit",
    "duration_unit",
    "usable",
    "employment",
    "outsider",
    "blank",
    "role",
    "attribute",
    "validity",
    "end",
    "holder",
    "time",
    "hours",
]

_FILLER = re.compile(r"[\s_\-.:*?'’\"\ufeff\u200b]")


@lru_cache(maxsize=1024)
def key_of(text: str) -> str:
    """Normalise text for comparison by removing case, spaces and punctuation. Text that is only punctuation, such as a dash, is kept."""
    folded = unicodedata.normalize("NFKC", text).casefold().replace("ё", "е")
    return _FILLER.sub("", folded) or folded.strip()


@cache
def keys_of(words: str) -> tuple[str, ...]:
    """Return the normalised keys of a comma-separated list of synonyms. `@name` expands to the web page's translation of that
    name in every language.
    """
    synonyms: list[str] = []
    for word in words.split(", "):
        synonyms += (
            [translations.get(word[1:], "") for translations in _page_texts()]
            if word.startswith("@")
            else [word]
        )
    return tuple(dict.fromkeys(key_of(synonym) for synonym in synonyms if synonym))


def is_out(text: str) -> bool:
    """Return whether a text is a status of people who have left or are suspended."""
    return meaning("employment", text) in ("left", "suspended")


def meaning(kind: Kind, text: str) -> str | None:
    """Return the canonical value for a cell's text, such as "yes" for "ja", or None if the text is not recognised."""
    return _meanings(kind).get(key_of(text[:100]))


@cache
def _meanings(kind: Kind) -> dict[str, str]:
    return {key: name for name, words in _VALUES[kind].items() for key in keys_of(words)}


@cache
def _page_texts() -> list[dict[str, str]]:
    locales = sorted((files("deskraft.api") / "web" / "locales").iterdir(), key=lambda each: each.name)
    return [
        {
            key: text
            for key, text in json.loads(locale_file.read_bytes()).items()
            if key.startswith(("history.", "desk."))
        }
        for locale_file in locales
        if locale_file.name.endswith(".json")
    ]
