"""Emails that a staff list causes: notices to administrators, and the advice that replaces a password reset
link.
"""

from operator import attrgetter
from typing import NamedTuple

from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail.content import Fact, MailContent, plain
from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.accounts.password_recovery.advice import recipient
from deskraft.statemachine.accounts.password_recovery.model import Advice
from deskraft.statemachine.imports.model import HeldRow
from deskraft.statemachine.state import State

_ROWS_SHOWN = 20
_ACCOUNTS_SHOWN = 3


class _Words(NamedTuple):
    held_subject: str
    held: str
    line: str
    accounts: str
    how_to_answer: str
    open_import: str
    demoted_subject: str
    demoted: str
    open_person: str
    advice_subject: str
    in_doubt: str
    paused: str
    unconfirmed: str
    just_confirmed: str
    ask_administrator: str
    ignore: str


_WORDS: dict[Language, _Words] = {
    "en": _Words(
        held_subject="Rows of the staff list wait for your answer: {count}",
        held="The rows below were not imported. Until you answer, these people may be unable to join or to "
        "reset a password, and a leaver among them keeps access. The import's own report says whether the other rows applied.",
        line="Line {line}",
        accounts="(account: {logins})",
        how_to_answer="To answer, log in with deskraft login and run the scheduled import's command with --hold in a terminal. "
        "You can also import the file on the page, which does not save answers for later lists. You will not be reminded of these rows.",
        open_import="Open the import",
        demoted_subject="{name} is back, but is no longer an administrator",
        demoted="A staff list has unblocked this account. A list never gives back the administrator's role. "
        "If the person should have it again, give it on their page.",
        open_person="Open the person's page",
        advice_subject="How to get into your account",
        in_doubt="We cannot send a password reset link here until an administrator confirms whose address this is. "
        "If you have a password, it still works with your login.",
        paused="We cannot send a password reset link here until this address is confirmed again. If the account is "
        "yours and you remember your password, log in and ask for a code.",
        unconfirmed="This address comes from the staff list and you have not confirmed it, so we cannot send a password reset link here. "
        "If you remember your password, log in as {login} and confirm the address in your email settings.",
        just_confirmed="You confirmed this address less than a day ago. Ask for a password reset link again tomorrow.",
        ask_administrator="To get in now, ask an administrator for a one-time password or an invitation.",
        ignore="If you did not ask to reset a password, ignore this email. Nothing has changed.",
    ),
    "ru": _Words(
        held_subject="Строки списка сотрудников ждут вашего ответа: {count}",
        held="Строки ниже не загружены. Пока вы не ответите, эти люди могут остаться без приглашения и сброса "
        "пароля, а уволенные среди них сохранят доступ. Загружены ли остальные строки, сказано в отчёте импорта.",
        line="Строка {line}",
        accounts="(аккаунт: {logins})",
        how_to_answer="Чтобы ответить, войдите командой deskraft login и выполните в терминале команду регулярного импорта с --hold. "
        "Можно и загрузить файл на странице, но она не сохраняет ответы для следующих списков. "
        "Напоминаний об этих строках не будет.",
        open_import="Открыть импорт",
        demoted_subject="{name} снова с нами, но уже не администратор",
        demoted="Список сотрудников разблокировал этот аккаунт. Роль администратора список не возвращает. "
        "Если она нужна, назначьте её на странице человека.",
        open_person="Открыть страницу человека",
        advice_subject="Как войти в аккаунт",
        in_doubt="Мы не можем отправить сюда ссылку для сброса пароля, пока администратор не подтвердит, чей это адрес. "
        "Если у вас есть пароль, с ним по-прежнему можно войти по логину.",
        paused="Мы не можем отправить сюда ссылку для сброса пароля, пока этот адрес не подтверждён заново. Если аккаунт "
        "ваш и вы помните пароль, войдите и запросите код.",
        unconfirmed="Этот адрес взят из списка сотрудников, и вы его не подтвердили, поэтому мы не можем отправить сюда ссылку для "
        "сброса пароля. Если вы помните пароль, войдите как {login} и подтвердите адрес в настройках писем.",
        just_confirmed="Вы подтвердили этот адрес меньше суток назад. Запросите ссылку для сброса пароля ещё раз завтра.",
        ask_administrator="Чтобы войти сейчас, попросите у администратора одноразовый пароль или приглашение.",
        ignore="Если вы не запрашивали сброс пароля, проигнорируйте это письмо: ничего не изменилось.",
    ),
}


def rows_held(state: State, language: Language) -> MailContent | None:
    """Build the notice to an administrator, or return None if no row waits any more."""
    texts = _WORDS[language]
    rows = sorted(state.held_rows.by_key.values(), key=attrgetter("line"))
    if not rows:
        return None
    return MailContent(
        language,
        subject=texts.held_subject.format(count=len(rows)),
        opening=texts.held,
        facts=tuple(_fact(state, texts, row) for row in rows[:_ROWS_SHOWN]),
        remarks=(texts.how_to_answer,),
        page=Fact(texts.open_import, "#/admin/import"),
    )


def _fact(state: State, texts: _Words, row: HeldRow) -> Fact:
    logins = [state.accounts.users[user_id].login for user_id in row.user_ids[:_ACCOUNTS_SHOWN]]
    text = row.address
    if logins:
        text += " " + texts.accounts.format(logins=", ".join(logins))
    return Fact(texts.line.format(line=row.line), plain(text) or "–")


def administrator_demoted(state: State, user_id: str, language: Language) -> MailContent | None:
    """Build the notice that a returner lacks the role. Return None if the account has it again, or is erased."""
    texts, user = _WORDS[language], state.accounts.users.get(user_id)
    if user is None or not user.login_key or user.role == "admin":
        return None
    subject = texts.demoted_subject.format(name=plain(user.display_name or user.login))
    page = Fact(texts.open_person, f"#/admin/people?id={user.id}")
    return MailContent(language, subject, texts.demoted, page=page)


def reset_advice(state: State, user_id: str, advice: Advice) -> MailContent:
    """Build the email that says what to do. It has no link, and names no account to a mailbox that may be somebody else's."""
    language = _language_of(state, user_id, advice)
    texts = _WORDS[language]
    opening = texts.in_doubt
    if not advice.held_row and not addresses.opens_nothing(state, user_id):
        settings = state.notifications.settings[user_id]
        address = recipient(state, user_id, advice)
        if addresses.is_former(settings, address):
            opening = texts.paused
        elif settings.unconfirmed == address:
            opening = texts.unconfirmed.format(login=state.accounts.users[user_id].login)
        elif not addresses.is_released(state, user_id):
            opening = texts.just_confirmed
    return MailContent(
        language, texts.advice_subject, opening, remarks=(texts.ask_administrator, texts.ignore)
    )


def _language_of(state: State, user_id: str, advice: Advice) -> Language:
    """Return the language that the reader has chosen. A reader without an account gets an administrator's."""
    row = state.held_rows.by_key.get(advice.held_row)
    reader_ids = row.user_ids if row else (user_id,)
    for reader_id in (*reader_ids, *state.accounts.administrators):
        settings = state.notifications.settings.get(reader_id)
        if settings is not None and addresses.has_joined(state, reader_id):
            return settings.language
    return "en"
