"""A pytest plugin that parses imported files in the test's process, because starting the parser takes a second.

It applies to the tests on the test clock, which does not reach other processes anyway. The parser's own tests
are marked `real_clock`, and start the real process.
"""

from collections.abc import Callable, Iterator

import pytest
lazy from msgspec import msgpack

from tests.steady_clock import runs_on_test_clock
lazy from deskraft.api.imports.jobs import parsing, worker


async def parse_inline(
    task: worker.Task, chunks: list[bytes], progress: Callable[[int, int], None]
) -> parsing.ParsedFile | worker.Unreadable:
    messages = []
    worker.parse(task, b"".join(chunks), lambda message: messages.append(msgpack.encode(message)))
    chunks.clear()
    return parsing.collect(task, iter(messages).__next__, progress)


@pytest.fixture(autouse=True)
def inline_parser(request: pytest.FixtureRequest) -> Iterator[None]:
    # The fixture `monkeypatch` would outlast the other plugins' checks, and with it every test's own patches.
    with pytest.MonkeyPatch.context() as patch:
        if runs_on_test_clock(request.node):
            patch.setattr(parsing, "parse", parse_inline)
        yield
