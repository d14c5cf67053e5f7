"""Account emails: invitations, password resets and notices of account changes. See `content.py` for the invariants of all emails."""

from dataclasses import replace
from typing import NamedTuple

from deskraft.node.delivery.localization import Language, length
from deskraft.node.delivery.mail.content import Fact, MailContent, plain
from deskraft.statemachine.accounts.factors.model import CodesThrottled, FactorsChanged
from deskraft.statemachine.accounts.password_recovery.model import AddressReplaced
from deskraft.statemachine.accounts.tokens.model import TokenMade
from deskraft.statemachine.accounts.users.model import PasswordChanged, PasswordReset
from deskraft.statemachine.limits import LAPSE_NOTICE_DAYS, RESET_MS
from deskraft.statemachine.protocol import Event


class _Words(NamedTuple):
    invited: tuple[str, str]  # The subject line and the opening sentence.
    asked: tuple[str, str]
    unsigned: str
    account_ready: str
    choose_first: str
    enter_invitation: str  # Where on the page to enter the code, if the email has no link.
    accept_command: str
    once: str
    register: str
    by_command: str
    ignore: str
    not_me: tuple[str, str]  # The sentence that explains the "This was not me" link, and the link's label.
    reset: tuple[str, str]
    lapsing: tuple[str, str]
    lapsing_unnamed: str
    applicants: tuple[str, str, str]  # The subject line, the opening sentence and the button's label.
    choose: str
    reset_once: str
    enter_reset: str
    reset_command: str
    reset_ignore: str
    changed: dict[type, tuple[str, str]]
    warning: str


_WORDS: dict[Language, _Words] = {
    "en": _Words(
        invited=("Your invitation to {organisation}", "{sender} invites you to book desks at {organisation}."),
        asked=("Create your account", "Finish creating your account to start booking desks."),
        account_ready="Your account is ready. Choose a password, then log in with this email address or as {login}.",
        unsigned="You are invited to book desks at {organisation}.",
        choose_first="Choose a password",
        enter_invitation="On the booking site, press “Log in”, then “I have an invitation code”, and enter the code.",
        accept_command="Or run: deskraft invitation accept -- {code}",
        once="This invitation can be used once and expires in {time}.",
        register="Create an account",
        by_command="Or run: deskraft register LOGIN --invitation {code}",
        ignore="If you did not request this, ignore this email. No account will be created.",
        not_me=("If you did not request this, let us know and we will stop emailing this address for six months.", "This was not me"),
        reset=("Choose a new password", "We received a request to reset the password for {login}."),
        lapsing=("Your account will be deleted", "The account {login} has not been used for a long time. To keep it, log in within {days} days."),
        lapsing_unnamed="An account with this address has not been used for a long time. If it is yours, log in within {days} days to keep it.",
        applicants=(
            "Waiting for your approval to log in: {count}",
            "Somebody tried to log in through single sign-on, and cannot book until an administrator approves.",
            "See who is waiting",
        ),
        choose="Choose a new password",
        reset_once="This email can be used once and expires in {time}. You will be logged out everywhere.",
        enter_reset="On the booking site, press “Log in”, then “Forgot your password?”, and enter the code under “With a code”.",
        reset_command="Or run: deskraft forgot --code {code}",
        reset_ignore="If you did not request this, ignore this email. Your password will not change.",
        changed={
            FactorsChanged: (
                "Your two-factor authentication settings changed",
                "A verification method for {login} was changed, or a recovery code was used.",
            ),
            CodesThrottled: (
                "Failed attempts to log in to your account",
                "Someone passed the first login step for {login}, then entered several incorrect verification codes.",
            ),
            PasswordChanged: ("Your password was changed", "The password for {login} was changed."),
            PasswordReset: ("Your password was reset", "An administrator reset the password for {login}."),
            TokenMade: ("New access token", "An access token was created for {login}. It lets an app act on your behalf."),
            AddressReplaced: ("Your email address was changed", "Emails for {login} are no longer sent to this address."),
        },
        warning="If this was not you, log out everywhere, change your password and contact an administrator.",
    ),
    "ru": _Words(
        invited=("Вас приглашают: {organisation}", "{sender} ({organisation}) приглашает вас бронировать рабочие места."),
        asked=("Создайте аккаунт", "Завершите регистрацию, чтобы бронировать места."),
        account_ready="Аккаунт для вас уже создан. Придумайте пароль и входите по этому адресу почты или как {login}.",
        unsigned="Вас приглашают бронировать рабочие места: {organisation}.",
        choose_first="Придумать пароль",
        enter_invitation="На сайте бронирования нажмите «Войти», затем «У меня есть код приглашения» и введите код.",
        accept_command="Или выполните команду: deskraft invitation accept -- {code}",
        once="Приглашение одноразовое. Срок действия: {time}.",
        register="Создать аккаунт",
        by_command="Или выполните команду: deskraft register LOGIN --invitation {code}",
        ignore="Если вы не регистрировались, проигнорируйте это письмо: аккаунт не будет создан.",
        not_me=("Если вы не регистрировались, сообщите нам, и мы на полгода прекратим отправку писем на этот адрес.", "Это не я"),
        reset=("Придумайте новый пароль", "Мы получили запрос на сброс пароля для аккаунта {login}."),
        lapsing=("Ваш аккаунт будет удалён", "Аккаунтом {login} давно не пользовались. Чтобы сохранить его, войдите в течение {days} дней."),
        lapsing_unnamed="Аккаунтом с этим адресом давно не пользовались. Если он ваш, войдите в течение {days} дней, чтобы сохранить его.",
        applicants=(
            "Ждут разрешения на вход: {count}",
            "Кто-то попытался войти через единый вход и не сможет бронировать, пока администратор не подтвердит доступ.",
            "Посмотреть, кто ждёт",
        ),
        choose="Придумать новый пароль",
        reset_once="Письмом можно воспользоваться один раз. Срок действия: {time}. Все сеансы будут завершены.",
        enter_reset="На сайте бронирования нажмите «Войти», затем «Забыли пароль?» и введите код в разделе «По коду».",
        reset_command="Или выполните команду: deskraft forgot --code {code}",
        reset_ignore="Если вы не запрашивали сброс, проигнорируйте это письмо: пароль останется прежним.",
        changed={
            FactorsChanged: (
                "Настройки двухфакторной аутентификации изменены",
                "В аккаунте {login} изменён способ подтверждения входа или использован резервный код.",
            ),
            CodesThrottled: (
                "Неудачные попытки входа в аккаунт",
                "Кто-то прошёл первый шаг входа в аккаунт {login} и ввёл несколько неверных кодов.",
            ),
            PasswordChanged: ("Пароль изменён", "Пароль от аккаунта {login} изменён."),
            PasswordReset: ("Пароль сброшен", "Администратор сбросил пароль от аккаунта {login}."),
            TokenMade: ("Новый токен доступа", "Для аккаунта {login} создан токен доступа. С ним приложение может действовать от вашего имени."),
            AddressReplaced: ("Адрес изменён", "Письма для аккаунта {login} больше не приходят на этот адрес."),
        },
        warning="Если это были не вы, завершите все сеансы, смените пароль и сообщите администратору.",
    ),
}  # fmt: skip


class Inviter(NamedTuple):
    """The names of the organisation and of the administrator who sent an invitation. `sender` is empty if that account has no full name."""

    organisation: str
    sender: str


def _invited(texts: _Words, inviter: Inviter) -> list[str]:
    subject, opening = texts.invited
    organisation = plain(inviter.organisation)
    sender = plain(inviter.sender)
    if not sender:
        opening = texts.unsigned
    return [text.format(organisation=organisation, sender=sender) for text in (subject, opening)]


def _with_secret(
    email: MailContent, secret: str, page: Fact | None, how_to_enter: str, command: str
) -> MailContent:
    """Add the button that opens `page`. Without a page, show the secret and say how to use it."""
    if page:
        return replace(email, page=page)
    return replace(email, code=secret, remarks=(how_to_enter, command.format(code=secret), *email.remarks))


def inviting(
    language: Language,
    secret: str,
    minutes: int,
    inviter: Inviter,
    page_url: str,
    *,
    not_me_url: str = "",
    asked: bool = False,
) -> MailContent:
    """Build the email with an invitation that expires in `minutes`.

    `asked` means that the invitation was requested for this address, by its owner or by someone else.
    """
    texts = _WORDS[language]
    subject, opening = texts.asked if asked else _invited(texts, inviter)
    ignore, link = texts.not_me
    not_me = Fact(link, not_me_url) if asked and not_me_url else None
    remarks = [texts.once.format(time=length(language, minutes))]
    if asked:
        remarks.append(ignore if not_me else texts.ignore)
    page = Fact(texts.register, f"{page_url}/#/join?invitation={secret}") if page_url else None
    email = MailContent(language, subject, opening, remarks=tuple(remarks), not_me=not_me)
    return _with_secret(email, secret, page, texts.enter_invitation, texts.by_command)


def personal_invitation(
    language: Language, secret: str, minutes: int, inviter: Inviter, page_url: str, *, login: str
) -> MailContent:
    """Build the email that invites its recipient to take over the account `login`. The invitation expires in `minutes`."""
    texts = _WORDS[language]
    remarks = [texts.once.format(time=length(language, minutes))]
    page = Fact(texts.choose_first, f"{page_url}/#/join?invitation={secret}") if page_url else None
    subject, opening = _invited(texts, inviter)
    opening = f"{opening} {texts.account_ready.format(login=login)}"
    email = MailContent(language, subject, opening, remarks=tuple(remarks))
    return _with_secret(email, secret, page, texts.enter_invitation, texts.accept_command)


def resetting(language: Language, secret: str, login: str, page_url: str) -> MailContent:
    """Build the password reset email."""
    texts = _WORDS[language]
    subject, opening = texts.reset
    remarks = [texts.reset_once.format(time=length(language, RESET_MS // 60_000)), texts.reset_ignore]
    page = Fact(texts.choose, f"{page_url}/#/reset?code={secret}") if page_url else None
    email = MailContent(language, subject, opening.format(login=login), remarks=tuple(remarks))
    return _with_secret(email, secret, page, texts.enter_reset, texts.reset_command)


def applicants(language: Language, count: int) -> MailContent:
    """Build the notice to an administrator that first single sign-ons await approval. It has no names, which applicants choose."""
    subject, opening, label = _WORDS[language].applicants
    return MailContent(language, subject.format(count=count), opening, page=Fact(label, "#/admin/sso"))


def lapsing(language: Language, login: str) -> MailContent:
    """Build the notice that an unused account will be erased.

    It has no link, and an empty `login` names no account.
    """
    subject, opening = _WORDS[language].lapsing
    if not login:
        opening = _WORDS[language].lapsing_unnamed
    return MailContent(language, subject, opening.format(login=login, days=LAPSE_NOTICE_DAYS))


def warning(event: Event, language: Language, login: str) -> MailContent:
    """Build the notice of a security-relevant account change. It contains no link, because phishing emails imitate such notices."""
    texts = _WORDS[language]
    subject, opening = texts.changed[type(event)]
    return MailContent(language, subject, opening.format(login=login), remarks=(texts.warning,))
