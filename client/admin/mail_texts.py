"""The `AsyncClient` methods for custom mail templates."""

from typing import Any

import msgspec

from deskraft.client._session import BaseClient, decoded
from deskraft.client._transport import Call
from deskraft.client.models import MailPreview, MailText
from deskraft.wire.mail_texts import MailTestView, MailTextsView

_PATH = "/api/v1/admin/mail-texts"
_TEST_SECONDS = 20.0  # How long a node waits for the mail server when it sends a test mail.


class MailTexts(BaseClient):
    """Client methods for mail templates. They raise Refused "forbidden" unless the caller is an administrator."""

    async def mail_texts(self, space_id: str | None = None) -> list[MailText]:
        """Return the template for each kind of email in each language, for a space or, without `space_id`, the cluster's defaults."""
        return (await self._read(_PATH, MailTextsView, {"space_id": space_id}, signed=True)).items

    async def set_mail_text(
        self,
        language: str,
        kind: str,
        *,
        subject: str = "",
        opening: str = "",
        space_id: str | None = None,
        key: str | None = None,
    ) -> None:
        """Set the subject and opening text of one kind of email; an empty value restores the default. Raises Refused:
        "invalid-body" for an unknown placeholder in braces.
        """
        await self.send_no_content("PUT", _PATH, _body(language, kind, subject, opening, space_id), key=key)

    async def preview_mail_text(
        self, language: str, kind: str, *, subject: str = "", opening: str = "", space_id: str | None = None
    ) -> MailPreview:
        """Preview an email with this subject and opening, without saving them."""
        body = _body(language, kind, subject, opening, space_id)
        return await self._read_by_post(f"{_PATH}/preview", body, MailPreview)

    async def send_test_mail(self, address: str, language: str = "en") -> MailTestView:
        """Send a test mail now, and return the mail server's response. Raises Refused: "no-mail"."""
        body = msgspec.json.encode({"address": address, "language": language})
        call = Call("POST", "/api/v1/admin/test-mail", body=body, outside_seconds=_TEST_SECONDS)
        return decoded(await self._decided(call, signed=True), MailTestView)


def _body(language: str, kind: str, subject: str, opening: str, space_id: str | None) -> dict[str, Any]:
    body = {"language": language, "kind": kind, "subject": subject, "opening": opening}
    return body if space_id is None else body | {"space_id": space_id}
