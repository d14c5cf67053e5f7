"""Sends one mail to one address over SMTP (RFC 5321) and classifies the result for the outbox.

How the connection is protected is the operator's explicit choice (`smtp.security`) and never what a server offers: with `starttls` a server
that does not offer it gets nothing, for an attacker in between could have taken the offer away (RFC 3207, 6). Certificates and names are
always checked, against the machine's authorities or `smtp.ca_file`.

**Whose fault it is.** What fails before the server has been given this mail would fail for any other too: the sink is away. So is a refusal of
the sender, and 421, with which a server ends a connection. After that a 4yz reply is a matter of time, and a 5yz one is final for this
mail alone (RFC 5321, 4.2.1). A connection that breaks in the middle counts against the mail, or one mail that a server cannot digest
would hold back all the others for ever.

**Sending limits.** Providers also answer 5yz when the sending mailbox is over a limit. Known replies of that kind mean that the sink is
away. Any other refusal of the content may be a limit too, so the mail is retried, and rejected only if it is refused again after the server
has accepted another. Such refusals for `REFUSALS_IN_A_ROW` different recipients mean that the sink is away; as that is a guess, each mail
then holds up the others for `SUSPECTED_LIMIT_SECONDS` at most.

One connection for each mail, without a pool: a mail is rare, and what is not kept cannot be stale.
"""

from __future__ import annotations

import re
import ssl
import time
from contextlib import suppress

import aiosmtplib
from aiosmtplib import SMTPException, SMTPResponseException

from deskraft.node.config.delivery import Smtp
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.node.delivery.transports import Delivered, Rejected, Result, Retry
from deskraft.node.delivery.transports.smtp_oauth import AccessTokens, TokenError

STEP_SECONDS = 30.0  # for one answer of the server, except to DATA
DATA_SECONDS = 600.0  # for the answer to a mail; giving up earlier sends duplicates (RFC 5321, 4.5.3.2.6)
ATTEMPT_SECONDS = 900.0  # for all steps of one mail
REFUSALS_IN_A_ROW = 3  # for different recipients: a sending limit is suspected
SUSPECTED_LIMIT_SECONDS = 600.0  # then the next mail is tried
QUIT_SECONDS = 1.0
FIRST_PERMANENT = 500

# Replies that any other mail would get too. Sources: Microsoft's "Message storage and concurrent connection throttling for SMTP
# Authenticated Submission" and "Continuous error throttling for SMTP AUTH submissions", and Gmail's SMTP error codes.
_ABOUT_THE_SENDER = re.compile(
    r"""
    (421|432|530)\b                   # closing; too many connections; not logged in
    | 430\b                           # Exchange Online: it cannot open the sender's mailbox
    | 550\ 5\.7\.60\b                 # Exchange: no permission to send as the sender
    | 554\ 5\.2\.0\b                  # Exchange Online: the daily limit
    | 554\ 5\.2\.2\b.*STOREDRV        # Exchange Online: the sender's mailbox is full
    | 550\ 5\.2\.25[1-5]\b            # Exchange Online: throttled
    | \d+\ [45]\.4\.5\b               # Gmail: the daily limit
    | .*\bsending\ (limit|quota)
    """,
    re.VERBOSE | re.IGNORECASE,
)
# Replies about one mail's address, size or format. Exchange Online reports some of them as 554 5.2.0.
_ABOUT_THE_MAIL = re.compile(
    r"552\b|\d+ 5\.(1\.[0-6]|1\.10|2\.[12]\b(?!.*STOREDRV)|2\.3|3\.4|6\.\d+)\b|.*(InvalidRecipientsException|MessageSubmissionExceeded)"
)
# Of the other refusals of an address, only these may be about the sender.
_MAY_BE_A_LIMIT = re.compile(r".*\b(limit|quota|too many|rate)\b", re.IGNORECASE)


class MailServer:
    """The server of cluster.yml."""

    def __init__(self, smtp: Smtp, sender: str) -> None:
        """`sender` is the address of the envelope."""
        self._smtp = smtp
        self._sender = sender
        self._tls = (
            None if smtp.security == "none" else ssl.create_default_context(cafile=smtp.ca_file or None)
        )
        self._tokens = None if smtp.oauth is None else AccessTokens(smtp.oauth, smtp.password, smtp.ca_file)
        self._refused: dict[str, float] = {}  # recipients since the last accepted mail, and since when
        self._refused_alone: set[str] = set()  # refused recipients after whom another mail was accepted
        self.last_reply = ""  # to the last accepted mail

    async def send(self, recipient: str, data: bytes) -> Result:
        """Make one attempt."""
        if not is_address(recipient):
            return Rejected("what is kept as the address is none")
        client = self._client()
        try:
            try:
                await client.connect()
                if client.is_ehlo_or_helo_needed:  # some servers forget the log-in at another EHLO
                    await client.ehlo()
            except TokenError as error:
                return Retry(_why("no access token for the mail server", error, recipient), away=True)
            except SMTPResponseException as error:
                if self._tokens is not None:
                    self._tokens.discard()
                return Retry(_why("the mail server does not let us in", error, recipient), away=True)
            except (SMTPException, OSError) as error:  # the library's own, TLS, and sockets
                return Retry(_why("the mail server cannot be reached", error, recipient), away=True)
            return await self._transact(client, recipient, data)
        finally:
            client.close()

    def _client(self) -> aiosmtplib.SMTP:
        smtp = self._smtp
        return aiosmtplib.SMTP(
            hostname=smtp.host,
            port=smtp.port,
            username=smtp.user or None,
            password=smtp.password if smtp.user and self._tokens is None else None,
            oauth_token_generator=None if self._tokens is None else self._tokens.get,
            # The name of this machine would be asked of the resolver, which may take longer than the mail.
            local_hostname=self._sender.rpartition("@")[2],
            timeout=STEP_SECONDS,
            use_tls=smtp.security == "tls",
            start_tls=smtp.security == "starttls",
            tls_context=self._tls,
        )

    async def _transact(self, client: aiosmtplib.SMTP, recipient: str, data: bytes) -> Result:
        step = "the sender"
        try:
            await client.mail(self._sender)
            step = "the address"
            await client.rcpt(recipient)
            step = "the mail"
            reply = await client.data(data, timeout=DATA_SECONDS)
        except SMTPResponseException as error:
            return self._refusal(step, error, recipient)
        except (SMTPException, OSError) as error:
            return Retry(_why("the connection to the mail server broke", error, recipient))
        self.last_reply = " ".join(f"{reply.code} {reply.message}".split())
        self._refused_alone.update(self._refused)
        self._refused_alone.discard(recipient)
        self._refused.clear()
        with suppress(SMTPException, OSError):  # it has the mail; how it says goodbye does not matter
            await client.quit(timeout=QUIT_SECONDS)
        return Delivered()

    def _refusal(self, step: str, error: SMTPResponseException, recipient: str) -> Result:
        reply = _reply(error, recipient)
        why = f"the mail server refuses {step}: {reply}"
        about_the_mail = _ABOUT_THE_MAIL.match(reply)
        if step == "the sender" or (_ABOUT_THE_SENDER.match(reply) and not about_the_mail):
            return Retry(why, away=True)
        if error.code < FIRST_PERMANENT:
            return Retry(why)
        unknown_address = step == "the address" and not _MAY_BE_A_LIMIT.match(reply)
        if about_the_mail or unknown_address or recipient in self._refused_alone:
            self._refused_alone.discard(recipient)
            return Rejected(why)
        now = time.monotonic()
        since = self._refused.setdefault(recipient, now)
        if len(self._refused) < REFUSALS_IN_A_ROW:
            return Retry(why)
        if now - since < SUSPECTED_LIMIT_SECONDS:
            return Retry(why, away=True)
        self._refused[recipient] = now
        return Retry(why)


def _why(what: str, error: Exception, recipient: str) -> str:
    return f"{what}: {_reply(error, recipient)}"


def _reply(error: Exception, recipient: str) -> str:
    """One line without the address, which servers like to repeat: a reason outlives an account that is erased."""
    message = str(error) or type(error).__name__
    if isinstance(error, SMTPResponseException):
        message = f"{error.code} {error.message}"
    return re.sub(re.escape(recipient), "(address)", " ".join(message.split()), flags=re.IGNORECASE)
