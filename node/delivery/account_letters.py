"""Account mails: invitations, password resets and notices of account changes. `mail_content.py` has the invariants of all mails."""

from __future__ import annotations

from typing import NamedTuple

from deskraft.node.delivery.localization import Language, length
from deskraft.node.delivery.mail_content import Fact, MailContent
from deskraft.statemachine.accounts.factors.model import CodesThrottled, FactorsChanged
from deskraft.statemachine.accounts.password_recovery.model import AddressReplaced
from deskraft.statemachine.accounts.tokens.model import TokenMade
from deskraft.statemachine.accounts.users.model import PasswordChanged, PasswordReset
from deskraft.statemachine.limits import LAPSE_NOTICE_DAYS, RESET_MS
from deskraft.statemachine.protocol import Event


class _Words(NamedTuple):
    invited: tuple[str, str]  # subject, opening
    asked: tuple[str, str]
    once: str
    register: str
    by_command: str
    ignore: str
    not_me: tuple[str, str]  # what the link does, what it is called
    reset: tuple[str, str]
    lapsing: tuple[str, str]
    choose: str
    reset_once: str
    reset_command: str
    reset_ignore: str
    changed: dict[type, tuple[str, str]]
    warning: str


_WORDS: dict[Language, _Words] = {
    "en": _Words(
        invited=("Your invitation to Deskraft ({cluster})", "You are invited to create an account and book desks."),
        asked=("Create your account", "Somebody, probably you, wants to book desks with this address."),
        once="The invitation works once, for {time}.",
        register="Create an account",
        by_command="To use it, run: deskraft register LOGIN --invitation {code}",
        ignore="If that was not you, do nothing: no account will be created.",
        not_me=("If that was not you, say so, and we will not write here for half a year.", "That was not me"),
        reset=("Choose a new password", "Somebody, probably you, has forgotten the password of {login}."),
        lapsing=("Your account will be deleted", "The account {login} has not been used for a long time. To keep it, log in within {days} days."),
        choose="Choose a new password",
        reset_once="The link works once, for {time}. You will be logged out everywhere.",
        reset_command="Run: deskraft forgot --code {code}",
        reset_ignore="If that was not you, do nothing: your password stays as it is.",
        changed={
            FactorsChanged: ("Your second factors have changed", "A second factor of {login} was changed, or a recovery code was used."),
            CodesThrottled: ("Several wrong codes", "Somebody got past the first step of logging in as {login}, and entered several wrong codes."),
            PasswordChanged: ("Your password was changed", "The password of {login} was changed."),
            PasswordReset: ("Your password was reset", "An administrator has reset the password of {login}."),
            TokenMade: ("New access token", "An access token was created for {login}: a program can now act for you."),
            AddressReplaced: ("Your address was changed", "Emails for {login} are no longer sent to this address."),
        },
        warning="If that was not you, log out everywhere, choose a new password and tell an administrator.",
    ),
    "ru": _Words(
        invited=("Приглашение в Deskraft ({cluster})", "Вас приглашают создать аккаунт, чтобы бронировать места."),
        asked=("Создайте аккаунт", "Кто-то — скорее всего, вы — указал этот адрес, чтобы бронировать места."),
        once="Приглашение одноразовое. Срок действия: {time}.",
        register="Создать аккаунт",
        by_command="Чтобы воспользоваться им, выполните команду: deskraft register LOGIN --invitation {code}",
        ignore="Если это были не вы, ничего не делайте: без вас аккаунт никто не создаст.",
        not_me=("Если это были не вы, сообщите нам, и полгода мы сюда писать не будем.", "Это не я"),
        reset=("Придумайте новый пароль", "Кто-то — скорее всего, вы — забыл пароль от аккаунта {login}."),
        lapsing=("Ваш аккаунт будет удалён", "Аккаунтом {login} давно не пользовались. Чтобы сохранить его, войдите в течение {days} дней."),
        choose="Придумать новый пароль",
        reset_once="Ссылка одноразовая. Срок действия: {time}. Все сеансы будут завершены.",
        reset_command="Выполните команду: deskraft forgot --code {code}",
        reset_ignore="Если это были не вы, ничего не делайте: пароль останется прежним.",
        changed={
            FactorsChanged: ("Второй фактор изменён", "В аккаунте {login} изменён второй фактор или использован резервный код."),
            CodesThrottled: ("Несколько неверных кодов", "Кто-то прошёл первый шаг входа в аккаунт {login} и ввёл несколько неверных кодов."),
            PasswordChanged: ("Пароль изменён", "Пароль от аккаунта {login} изменён."),
            PasswordReset: ("Пароль сброшен", "Администратор сбросил пароль от аккаунта {login}."),
            TokenMade: ("Новый токен доступа", "Для аккаунта {login} создан токен доступа: программа может действовать от вашего имени."),
            AddressReplaced: ("Адрес изменён", "Письма для аккаунта {login} больше не приходят на этот адрес."),
        },
        warning="Если это были не вы, завершите все сеансы, смените пароль и сообщите администратору.",
    ),
}  # fmt: skip


def inviting(
    language: Language,
    secret: str,
    minutes: int,
    cluster: str,
    page_url: str,
    *,
    not_me_url: str = "",
    asked: bool = False,
) -> MailContent:
    """The letter with an invitation that ends in so many minutes. `asked`: its reader has asked for it, or somebody with their address."""
    words = _WORDS[language]
    subject, opening = words.asked if asked else words.invited
    ignore, link = words.not_me
    not_me = Fact(link, not_me_url) if asked and not_me_url else None
    remarks = [words.once.format(time=length(language, minutes))]
    if not page_url:
        remarks.append(words.by_command.format(code=secret))
    if asked:
        remarks.append(ignore if not_me else words.ignore)
    page = Fact(words.register, f"{page_url}/#/join?invitation={secret}") if page_url else None
    return MailContent(
        language,
        subject.format(cluster=cluster),
        opening,
        remarks=tuple(remarks),
        code="" if page else secret,
        not_me=not_me,
        page=page,
    )


def resetting(language: Language, secret: str, login: str, page_url: str) -> MailContent:
    """The letter with a link for a forgotten password."""
    words = _WORDS[language]
    subject, opening = words.reset
    remarks = [words.reset_once.format(time=length(language, RESET_MS // 60_000)), words.reset_ignore]
    if not page_url:
        remarks.insert(0, words.reset_command.format(code=secret))
    page = Fact(words.choose, f"{page_url}/#/reset?code={secret}") if page_url else None
    opening = opening.format(login=login)
    return MailContent(
        language, subject, opening, remarks=tuple(remarks), code="" if page else secret, page=page
    )


def lapsing(language: Language, login: str) -> MailContent:
    """The notice that an unused account will be erased. Without a link, as a warning."""
    subject, opening = _WORDS[language].lapsing
    return MailContent(language, subject, opening.format(login=login, days=LAPSE_NOTICE_DAYS))


def warning(event: Event, language: Language, login: str) -> MailContent:
    """The notice of a security-relevant change of the account. It has no link: such mails are what is forged."""
    words = _WORDS[language]
    subject, opening = words.changed[type(event)]
    return MailContent(language, subject, opening.format(login=login), remarks=(words.warning,))
