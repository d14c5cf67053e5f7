"""A webhook receiver and a mail server that only collect. They do minimal work, because they share the machine with the nodes."""

import asyncio
import re
from contextlib import closing, suppress

_WEBHOOK_ID = re.compile(rb"webhook-id: (\S+)")
_CONTENT_LENGTH = re.compile(rb"Content-Length: ([0-9]+)")
_MESSAGE_ID = re.compile(rb"Message-ID:\s+(\S+)")
_RECIPIENT = re.compile(rb"\nTo: (\S+)")
_CODE = re.compile(rb"Subject: Your code: (\S+)")


class Receivers:
    """Connection handlers for `asyncio.start_server`, and the ids of what they have received."""

    def __init__(self) -> None:
        self.webhook_ids: set[bytes] = set()
        self.mail_ids: set[bytes] = set()  # Emails with a confirmation code are not included.
        self.codes: dict[str, str] = {}  # Confirmation codes by email address.

    async def serve_http(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Accept every webhook request on one connection."""
        with closing(writer), suppress(EOFError, ConnectionError):
            while True:
                head = await reader.readuntil(b"\r\n\r\n")
                await reader.readexactly(int(_CONTENT_LENGTH.findall(head)[0]))
                self.webhook_ids.add(_WEBHOOK_ID.findall(head)[0])
                writer.write(b"HTTP/1.1 204 No Content\r\n\r\n")

    async def serve_smtp(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Accept every email on one connection."""
        with closing(writer), suppress(EOFError, ConnectionError):
            writer.write(b"220 bench\r\n")
            while (command := await reader.readuntil(b"\r\n")) != b"QUIT\r\n":
                if command == b"DATA\r\n":
                    writer.write(b"354 Go ahead\r\n")
                    self._collect_mail(await reader.readuntil(b"\r\n.\r\n"))
                writer.write(b"250 OK\r\n")
            writer.write(b"221 Bye\r\n")

    def _collect_mail(self, message: bytes) -> None:
        head = message.partition(b"\r\n\r\n")[0]
        if code := _CODE.search(head):
            self.codes[_RECIPIENT.findall(head)[0].decode()] = code[1].decode()
        else:
            self.mail_ids.add(_MESSAGE_ID.findall(head)[0])
