"""The HTTP connection pool for S3 requests, whose timeout limits silence and not the length of an upload.

Import this module only where a bucket is used, because urllib3 comes with the optional extra `s3`.
"""

import socket
import sys
from pathlib import Path
from typing import Any

import urllib3
from urllib3.connection import HTTPConnection

BLOCK_BYTES = 16_384  # An upload to S3 is sent in blocks of this size, each with its own timeout.
RETRY_AFTER_SECONDS = 30.0  # The longest pause before a retry, whatever the storage's `Retry-After` says.


def _unsent_limit_option() -> int | None:
    """Return the number of the socket option `TCP_NOTSENT_LOWAT`, or None if the system lacks it."""
    if sys.platform == "linux":
        return 25  # From linux/tcp.h. Some builds of Python, such as conda-forge's, lack the constant.
    return getattr(socket, "TCP_NOTSENT_LOWAT", None)


class _Retry(urllib3.Retry):
    def parse_retry_after(self, retry_after: str) -> float:
        return min(super().parse_retry_after(retry_after), RETRY_AFTER_SECONDS)


class S3Pool(urllib3.PoolManager):
    """A pool that repeats a request after a server error, or after `silent_seconds` without progress."""

    def __init__(self, silent_seconds: float, retries: int, ca_file: Path | None) -> None:
        socket_options = list(HTTPConnection.default_socket_options)
        if option := _unsent_limit_option():
            # The kernel would otherwise queue megabytes, and the time to send them would count as silence.
            socket_options.append((socket.IPPROTO_TCP, option, 8 * BLOCK_BYTES))
        super().__init__(
            timeout=silent_seconds,
            retries=_Retry(retries, backoff_factor=0.2, status_forcelist=(500, 502, 503, 504)),
            ca_certs=ca_file,
            socket_options=socket_options,
        )

    def urlopen(  # type: ignore[override]  # PoolManager's own method differs from its base class's.
        self, method: str, url: str, redirect: bool = True, **options: Any
    ) -> urllib3.BaseHTTPResponse:
        """Send the request with its body in blocks, because a socket's timeout covers a whole `sendall`."""
        body = options.get("body")
        if body and isinstance(body, bytes):
            # Unlike a file or a generator, a list can be sent again after a redirect.
            options["body"] = [body[at : at + BLOCK_BYTES] for at in range(0, len(body), BLOCK_BYTES)]
        return super().urlopen(method, url, redirect, **options)
