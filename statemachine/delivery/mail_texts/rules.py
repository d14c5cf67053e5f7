"""The rule of custom mail templates: administrators set them for all spaces or for one, at most one per kind and language."""

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.delivery.mail_texts.model import MailTextSet, PutMailText
from deskraft.statemachine.limits import MAX_MAIL_OPENING_CHARS, MAX_MAIL_SUBJECT_CHARS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(PutMailText, admin=True)
def put_mail_text(tables: Tables, context: ApplyContext, envelope: Envelope, command: PutMailText) -> Outcome:
    """Set or reset a custom email template. An unchanged template is a no-op."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    text = command.text
    if len(text.subject) > MAX_MAIL_SUBJECT_CHARS or len(text.opening) > MAX_MAIL_OPENING_CHARS:
        return context.refuse("malformed")
    if text.space_id and text.space_id not in tables.spaces.by_id:
        return context.refuse("unknown-space")
    is_default = not text.subject and not text.opening
    if tables.notifications.texts.get(text.key) == (None if is_default else text):
        return Outcome("ok", context.index, len(context.events))
    tables.notifications.put_text(text)
    position = context.record(MailTextSet(*text.key, actor_id, context.now_ms))
    what = "mail-text-reset" if is_default else "mail-text-set"
    detail = f"{text.kind}, {text.language}"
    audit.record(tables, context.index, position, actor_id, what, text.space_id, detail)
    return Outcome("ok", context.index, position)
