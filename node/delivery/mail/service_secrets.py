"""The email to administrators about service accounts' secrets that a former administrator made."""

from typing import NamedTuple

from deskraft.node.delivery.mail.content import Fact, MailContent, plain
from deskraft.statemachine.accounts.service_accounts.model import MakerLeft
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.state import State


class _Words(NamedTuple):
    subject: str
    opening: str
    maker: str
    ended: str
    kept: str
    button: str


_WORDS = {
    "en": _Words(
        "Check the tokens that a former administrator made",
        "The person who made these tokens of service accounts is no longer an active administrator. Tokens that manage "
        "people have ended, and their programs need new ones. The others still work: replace them if that person may have a copy.",
        "Made by",
        "Ended",
        "Still working",
        "Open the service accounts",
    ),
    "ru": _Words(
        "Проверьте токены, созданные бывшим администратором",
        "Автор этих токенов сервисных аккаунтов больше не действующий администратор. Токены с правом управлять людьми "
        "отозваны: их программам нужны новые. Остальные работают: замените их, если у автора могла остаться копия.",
        "Автор",
        "Отозваны",
        "Работают",
        "Открыть сервисные аккаунты",
    ),
}


def maker_left(event: MakerLeft, state: State, language: Language) -> MailContent:
    """Build the notice that names the secrets that have ended, and those that stay."""
    words = _WORDS[language]
    maker = state.accounts.users.get(event.admin_id)
    rows = (
        (words.maker, "" if maker is None else maker.login),
        (words.ended, _listed(event.ended_names, event.ended)),
        (words.kept, _listed(event.kept_names, event.kept)),
    )
    facts = tuple(Fact(label, plain(value)) for label, value in rows if value)
    return MailContent(
        language, words.subject, words.opening, facts, page=Fact(words.button, "#/admin/programs")
    )


def _listed(names: tuple[str, ...], count: int) -> str:
    return "; ".join(names) + (f" (+{count - len(names)})" if count > len(names) else "")
