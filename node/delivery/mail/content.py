"""The content of a notification: subject, sentences and facts, in the user's language. Pure: no MIME, no SMTP.

A letter is a list of parts and not a text, so that the plain and the HTML form (`mail_mime.py`) say the same.

Invariants.
- A letter about a booking describes the booking as the event left it. Only the names of the space and the seat are current.
- What goes to an address that is not confirmed holds nothing that whoever entered the address has chosen, but for its language: otherwise
  anybody could have their own words mailed to anybody.
- Nothing here has a line break or another control character in it: names come from people, and end up in headers.
"""

from __future__ import annotations

import unicodedata
from dataclasses import dataclass, replace
from typing import NamedTuple

from deskraft.node.delivery import localization
from deskraft.node.delivery.icalendar import label_of
from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail.templates import filled
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.bookings.model import (
    Booking,
    BookingAffected,
    BookingCancelled,
    SeatBooked,
)
from deskraft.statemachine.booking.checkin.model import BookingReleased
from deskraft.statemachine.booking.checkin.rules import EARLY_MS
from deskraft.statemachine.booking.deadlines import check_in_due_ms
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.waitlist.model import WaiterPromoted
from deskraft.statemachine.delivery.mail_texts.model import MailText, TextKind
from deskraft.statemachine.delivery.notifications.model import ColleagueBooked, RequestsWaiting
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State

_UNSEEN = frozenset(("Cc", "Cf", "Cs", "Zl", "Zp"))  # general categories of Unicode
HOUR_MS = 3_600_000
MAX_SUBJECT_NAME_CHARACTERS = 60  # of a seat or a space; what is longer is cut


class Fact(NamedTuple):
    """One line of a letter's table."""

    name: str
    value: str


@dataclass(frozen=True)
class MailContent:
    """The content of a mail. `struck` are facts that hold no more, such as the place before a move."""

    language: Language
    subject: str
    opening: str
    facts: tuple[Fact, ...] = ()
    struck: tuple[Fact, ...] = ()
    remarks: tuple[str, ...] = ()
    code: str = ""
    not_me: Fact | None = None  # the link for a recipient who did not ask for the code
    page: Fact | None = None  # what the page is called, and where it is
    footer: str = ""

    @property
    def before(self) -> str:
        """The heading over what is struck."""
        return _WORDS[self.language].before


class _Words(NamedTuple):
    place: str
    time: str
    length: str
    reason: str
    number: str
    before: str
    confirmed: tuple[str, str]  # subject, opening
    confirmed_for_you: str
    confirmed_by_deputy: str
    promoted: tuple[str, str]
    turn: str
    moved: tuple[str, str]
    ended: tuple[str, str]
    change_declined: tuple[str, str]
    change_lapsed: str
    change_waits: str
    moved_for_you: str
    moved_by_deputy: str
    cancelled: tuple[str, str]
    cancelled_for_you: str
    cancelled_by_deputy: str
    released: tuple[str, str]
    requested: tuple[str, str]
    waits: str
    approved: tuple[str, str]
    declined: tuple[str, str]
    lapsed: str
    affected: tuple[str, str]
    still_valid: str
    colleague: tuple[str, str]
    others: str
    waiting: tuple[str, str]
    how_many: str
    reminder: tuple[str, str]
    begun: str
    check_in: str
    code: tuple[str, str]
    code_how: str
    code_ignore: str
    not_me: tuple[str, str]  # what the link does, what it is called
    footer: str
    page: str


_WORDS: dict[Language, _Words] = {
    "en": _Words(
        place="Where",
        time="When",
        length="Duration",
        reason="Reason",
        number="Booking ID",
        before="Before",
        confirmed=("Booked: {what}", "Your desk is booked."),
        confirmed_for_you="A staff member booked this desk for you.",
        confirmed_by_deputy="This desk was booked on your behalf by someone you authorised.",
        promoted=("The desk is yours: {what}", "A desk you were waiting for opened up, and we booked it for you."),
        turn="A desk you were waiting for opened up.",
        moved=("Moved: {what}", "You moved your booking."),
        ended=("Ended early: {what}", "Your booking was ended early. The desk is now available to others."),
        change_declined=("Change declined: {what}", "A staff member declined the change. Your original booking still stands."),
        change_lapsed="The change was not approved in time. Your original booking still stands.",
        change_waits="The change needs staff approval. If it is declined, you keep your original booking.",
        moved_for_you="A staff member moved your booking.",
        moved_by_deputy="Your booking was moved by someone you authorised.",
        cancelled=("Cancelled: {what}", "You cancelled your booking."),
        cancelled_for_you="A staff member cancelled your booking.",
        cancelled_by_deputy="Your booking was cancelled by someone you authorised.",
        released=("Released: {what}", "You did not check in on time, so your desk was released."),
        requested=("Waiting for approval: {what}", "Your booking needs staff approval. We will hold the desk in the meantime."),
        waits="The booking needs staff approval. We will hold the desk in the meantime.",
        approved=("Approved: {what}", "Your booking has been approved."),
        declined=("Declined: {what}", "A staff member declined your booking."),
        lapsed="Your request expired before it was approved, so the desk was released.",
        affected=(
            "Please check: {what}",
            "The space will be closed, or your desk out of service, during your booking.",
        ),
        still_valid="Your booking still stands. You can switch desks, move it or cancel it in “My bookings”.",
        colleague=("{who} booked a desk: {what}", "{who}, a colleague you follow, has a new booking."),
        others="More new bookings",
        waiting=("Bookings awaiting approval: {what}", "Approve or decline these requests at the front desk before they expire."),
        how_many="Waiting",
        reminder=("Starting soon: {what}", "Your booking starts {in_time}."),
        begun="Your booking has started.",
        check_in="Check in on time, or your booking will be released: {when}",
        code=(
            "Your code: {code}",
            "Use this code to confirm your address and get emails about your desk bookings:",
        ),
        code_how="Enter it in your account under “Email notifications”, or run: deskraft notifications confirm {code}",
        code_ignore="If you did not request this, ignore this email. You will not be subscribed.",
        not_me=("If you did not request this, let us know and we will stop sending codes here for six months.", "This was not me"),
        footer="You received this email because you turned on notifications in Deskraft ({cluster}). "
        "You can manage them or unsubscribe in your account.",
        page="My bookings",
    ),
    "ru": _Words(
        place="Где",
        time="Когда",
        length="Длительность",
        reason="Причина",
        number="Номер брони",
        before="Было",
        confirmed=("Забронировано: {what}", "Место забронировано."),
        confirmed_for_you="Сотрудник забронировал для вас место.",
        confirmed_by_deputy="Место забронировал человек, которому вы доверили бронирование.",
        promoted=("Место ваше: {what}", "Место, которое вы ждали, освободилось и забронировано для вас."),
        turn="Место, которое вы ждали, освободилось.",
        moved=("Перенесено: {what}", "Вы перенесли бронь."),
        ended=("Завершено досрочно: {what}", "Бронь завершена досрочно. Оставшееся время могут занять другие."),
        change_declined=("Изменение отклонено: {what}", "Сотрудник отклонил изменение. Прежняя бронь остаётся в силе."),
        change_lapsed="Изменение не подтвердили вовремя. Прежняя бронь остаётся в силе.",
        change_waits="Изменение должен подтвердить сотрудник. Если его отклонят, прежняя бронь останется в силе.",
        moved_for_you="Сотрудник перенёс вашу бронь.",
        moved_by_deputy="Вашу бронь перенёс человек, которому вы доверили бронирование.",
        cancelled=("Отменено: {what}", "Вы отменили бронь."),
        cancelled_for_you="Сотрудник отменил вашу бронь.",
        cancelled_by_deputy="Вашу бронь отменил человек, которому вы доверили бронирование.",
        released=("Бронь снята: {what}", "Вы не отметились вовремя, поэтому бронь снята."),
        requested=("Ждёт подтверждения: {what}", "Вашу бронь должен подтвердить сотрудник. До его ответа место остаётся за вами."),
        waits="Бронь должен подтвердить сотрудник. До его ответа место остаётся за вами.",
        approved=("Подтверждено: {what}", "Ваша бронь подтверждена."),
        declined=("Отклонено: {what}", "Сотрудник отклонил вашу бронь."),
        lapsed="Заявку не подтвердили вовремя, поэтому бронь снята.",
        affected=("Проверьте бронь: {what}", "Во время вашей брони коворкинг будет закрыт или место будет недоступно."),
        still_valid="Бронь остаётся в силе. В разделе «Мои брони» можно сменить место, перенести или отменить бронь.",
        colleague=("Новая бронь ({who}): {what}", "Новая бронь у коллеги из ваших подписок: {who}."),
        others="Ещё новых броней",
        waiting=("Брони ждут подтверждения: {what}", "Подтвердите или отклоните заявки в разделе «Ресепшен», пока не истёк их срок."),
        how_many="Ждут",
        reminder=("Скоро: {what}", "Ваша бронь начнётся {in_time}."),
        begun="Ваша бронь уже началась.",
        check_in="Не забудьте отметиться вовремя, иначе бронь будет снята: {when}",
        code=("Ваш код: {code}", "Чтобы подтвердить адрес и получать письма о бронях, используйте этот код:"),
        code_how="Введите его в аккаунте, в разделе «Уведомления на почту», или выполните команду: deskraft notifications confirm {code}",
        code_ignore="Если вы не запрашивали код, проигнорируйте это письмо: подписка не включится.",
        not_me=("Если вы не запрашивали код, сообщите нам, и мы на полгода прекратим отправку кодов на этот адрес.", "Это не я"),
        footer="Вы получили это письмо, потому что включили уведомления в Deskraft ({cluster}). "
        "Настроить или отключить их можно в аккаунте.",
        page="Мои брони",
    ),
}  # fmt: skip


def about(event: Event, state: State, language: Language) -> MailContent | None:
    """The mail to the owner of the event's booking; None if the event causes no notification."""
    words = _WORDS[language]
    match event:
        case SeatBooked(booking=booking, by_user_id=by):
            ways = words.confirmed[1], words.confirmed_by_deputy, words.confirmed_for_you
            opening = _by_whom(state, by or booking.user_id, booking, *ways)
            return _email(state, language, booking, "confirmed", words.confirmed[0], opening)
        case BookingRequested(booking=booking):
            return _email(state, language, booking, "requested", *words.requested)
        case BookingApproved(booking=booking):
            return _email(state, language, booking, "approved", *words.approved)
        case BookingDeclined(booking=booking, by_user_id=by, reason=reason):
            subject, opening = words.declined
            opening = opening if by else words.lapsed
            return _email(state, language, booking, "declined", subject, opening, reason=reason)
        case WaiterPromoted(booking=booking):
            if booking.status == "requested":
                opening = f"{words.turn} {words.waits}"
                return _email(state, language, booking, "requested", words.requested[0], opening)
            return _email(state, language, booking, "promoted", *words.promoted)
        case BookingMoved(booking=booking, before=before, cause="ended"):
            struck = _facts(state, language, before)[:2]
            return _email(state, language, booking, "moved", *words.ended, struck=struck)
        case BookingMoved(booking=booking, by_user_id=by, cause="declined", reason=reason):
            subject, opening = words.change_declined
            opening = opening if by else words.change_lapsed
            return _email(state, language, booking, "moved", subject, opening, reason=reason)
        case BookingMoved(booking=booking, before=before, by_user_id=by, approved=approved):
            ways = words.moved[1], words.moved_by_deputy, words.moved_for_you
            opening = _by_whom(state, by, booking, *ways)
            struck = _facts(state, language, before)[:2]
            waits = (
                (words.change_waits if approved else words.waits,) if booking.status == "requested" else ()
            )
            return _email(
                state, language, booking, "moved", words.moved[0], opening, struck=struck, remarks=waits
            )
        case BookingCancelled(booking=booking, by_user_id=by, reason=reason):
            ways = words.cancelled[1], words.cancelled_by_deputy, words.cancelled_for_you
            opening = _by_whom(state, by, booking, *ways)
            return _email(state, language, booking, "cancelled", words.cancelled[0], opening, reason=reason)
        case BookingReleased(booking=booking):
            return _email(state, language, booking, "released", *words.released)
        case BookingAffected(booking=booking, reason=reason):
            return _email(
                state,
                language,
                booking,
                "affected",
                *words.affected,
                reason=reason,
                remarks=(words.still_valid,),
            )
        case ColleagueBooked():
            return _of_colleague(event, state, language)
        case RequestsWaiting(space_id=space_id, waiting=waiting):
            space = state.spaces.by_id.get(space_id)
            name = plain(space.name if space else space_id)
            subject, opening = words.waiting
            facts = Fact(words.place, name), Fact(words.how_many, str(waiting))
            return MailContent(language, subject.format(what=_shortened(name)), opening, facts)
        case _:
            return None


def _of_colleague(event: ColleagueBooked, state: State, language: Language) -> MailContent | None:
    """The seat and time of a colleague's booking; None when they have left meanwhile."""
    words, booking = _WORDS[language], event.booking
    colleague = state.accounts.users.get(booking.user_id)
    if colleague is None or not colleague.login:
        return None
    subject, opening = words.colleague
    who, what = _shortened(colleague.display_name or colleague.login), _what(state, language, booking)
    facts = _facts(state, language, booking)[:-1]  # the number is the colleague's
    if event.others:
        facts = (*facts, Fact(words.others, str(event.others)))
    return MailContent(language, subject.format(who=who, what=what), opening.format(who=who), facts)


def _by_whom(state: State, by_user_id: str, booking: Booking, oneself: str, deputy: str, staff: str) -> str:
    """Which of these to say: somebody did it themselves, or whom they let do so, or staff."""
    if by_user_id == booking.user_id:
        return oneself
    return deputy if booking.user_id in state.accounts.represents.get(by_user_id, ()) else staff


def with_code(language: Language, code: str, not_me_url: str = "") -> MailContent:
    """The address confirmation mail; `not_me_url` is for a recipient who did not request it."""
    words = _WORDS[language]
    subject, opening = words.code
    ignore, link = words.not_me
    not_me = Fact(link, not_me_url) if not_me_url else None
    remarks = (words.code_how.format(code=code), ignore if not_me else words.code_ignore)
    return MailContent(
        language, subject.format(code=code), opening, remarks=remarks, code=code, not_me=not_me
    )


def reminding(booking: Booking, state: State, language: Language, now_ms: int) -> MailContent | None:
    """The letter before the start; None when it is too late for one, or the booking has been changed since."""
    current = state.bookings.by_id.get(booking.id)
    start_ms = booking.start_cell * CELL_MS
    if current is None or current.revision != booking.revision or now_ms >= booking.end_cell * CELL_MS:
        return None
    words = _WORDS[language]
    subject, opening = words.reminder
    minutes = -(-(start_ms - now_ms) // 60_000)
    opening = opening.format(in_time=localization.from_now(language, minutes)) if minutes > 0 else words.begun
    return _email(state, language, booking, "reminder", subject, opening)


def _check_in_remark(state: State, language: Language, booking: Booking) -> tuple[str, ...]:
    """When to check in; empty if that is not needed, or the booking has been moved since."""
    current = state.bookings.by_id.get(booking.id)
    due_ms = check_in_due_ms(state, booking)
    if not due_ms or current is None or current.start_cell != booking.start_cell:
        return ()
    window = localization.span(
        language, booking.start_cell * CELL_MS - EARLY_MS, due_ms, _zone_of(state, booking)
    )
    return (_WORDS[language].check_in.format(when=window),)


def usual_words(language: Language, kind: TextKind) -> tuple[str, str]:
    """Subject and opening of a kind of mail, with what is filled in in braces; a reminder says that there is an hour left."""
    subject, opening = getattr(_WORDS[language], kind)
    return subject.replace("{what}", "{seat}, {space} · {when}"), _in_an_hour(language, kind, opening)


def sample(state: State, space: Space, text: MailText, now_ms: int) -> MailContent:
    """A letter in these words about a booking that is made up: the first seat of a space, tomorrow for an hour."""
    seat_id = space.seats[0].id if space.seats else "A1"
    start_cell = (now_ms // HOUR_MS + 24) * HOUR_MS // CELL_MS
    booking = Booking(
        "0190a0b0-0000-7000-8000-000000000000", space.id, seat_id, "", start_cell, start_cell + HOUR_MS // CELL_MS, "confirmed", now_ms, 0, "",
    )  # fmt: skip
    subject, opening = getattr(_WORDS[text.language], text.kind)
    opening = _in_an_hour(text.language, text.kind, opening)
    return _email(state, text.language, booking, text.kind, subject, opening, own=text)


def _in_an_hour(language: Language, kind: TextKind, opening: str) -> str:
    return opening.format(in_time=localization.from_now(language, 60)) if kind == "reminder" else opening


def with_footer(email: MailContent, cluster: str, page_url: str) -> MailContent:
    """The letter with its footer appended."""
    words = _WORDS[email.language]
    if email.code:
        return email  # its reader has asked for nothing yet
    page = Fact(words.page, page_url) if page_url else None
    return replace(email, page=page, footer=words.footer.format(cluster=cluster))


def _email(
    state: State,
    language: Language,
    booking: Booking,
    kind: TextKind,
    subject: str,
    opening: str,
    *,
    reason: str = "",
    struck: tuple[Fact, ...] = (),
    remarks: tuple[str, ...] = (),
    own: MailText | None = None,
) -> MailContent:
    """`own` are the words to try instead of those that the state has."""
    what = _what(state, language, booking)
    facts = _facts(state, language, booking)
    if reason:
        facts = (*facts, Fact(_WORDS[language].reason, plain(reason)))
    # The subject's own braces are filled in once: what a name has in it is text.
    subject = subject.format(what=what)
    own = own or state.notifications.text_for(booking.space_id, language, kind)
    if own is not None:
        label, place, at = _named(state, language, booking)
        values = {"seat": label, "space": place, "when": at, "reason": plain(reason)}
        subject = filled(own.subject, {**values, "usual": subject}) or subject
        opening = filled(own.opening, {**values, "usual": opening}) or opening
    remarks = (*remarks, *_check_in_remark(state, language, booking))
    return MailContent(language, subject, opening, facts, struck, remarks)


def _named(state: State, language: Language, booking: Booking) -> tuple[str, str, str]:
    """The names of a booking's seat and space, and its start."""
    space = state.spaces.by_id.get(booking.space_id)
    label, place = label_of(space, booking.seat_id), space.name if space else booking.space_id
    return plain(label), plain(place), localization.when_short(language, booking, _zone_of(state, booking))


def _what(state: State, language: Language, booking: Booking) -> str:
    """A booking in a subject."""
    label, place, at = _named(state, language, booking)
    return f"{_shortened(label)}, {_shortened(place)} · {at}"


def _facts(state: State, language: Language, booking: Booking) -> tuple[Fact, ...]:
    """Place and time first."""
    words, space = _WORDS[language], state.spaces.by_id.get(booking.space_id)
    place = plain(space.name if space else booking.space_id)
    return (
        Fact(words.place, f"{place}, {plain(label_of(space, booking.seat_id))}"),
        Fact(words.time, localization.when(language, booking, _zone_of(state, booking))),
        Fact(words.length, localization.length(language, localization.minutes_of(booking))),
        Fact(words.number, plain(booking.id)),
    )


def place_and_time(state: State, language: Language, booking: Booking) -> tuple[str, str]:
    """Where and when a booking is, in words."""
    place, time, *_ = _facts(state, language, booking)
    return place.value, time.value


def _zone_of(state: State, booking: Booking) -> str:
    space = state.spaces.by_id.get(booking.space_id)
    return space.timezone if space else "UTC"


def _shortened(name: str) -> str:
    name = plain(name)
    return name if len(name) <= MAX_SUBJECT_NAME_CHARACTERS else name[: MAX_SUBJECT_NAME_CHARACTERS - 1] + "…"


def plain(text: str) -> str:
    """One line without control and formatting characters, among them those that turn the direction of the text."""
    kept = "".join(each if unicodedata.category(each) not in _UNSEEN else " " for each in text)
    return " ".join(kept.split())
