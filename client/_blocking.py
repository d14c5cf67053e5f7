"""Wraps asynchronous methods as blocking ones, keeping their types, names and docstrings.

A blocking wrapper class only lists the asynchronous methods that it exposes, so no signature is duplicated:

    class BlockingPeople(Blocking):
        sessions = call(People.sessions)    # def sessions(self) -> list[LogIn]
        users = items(People.users)         # def users(self, *, search: str = "", …) -> Iterator[Profile]

`Blocking` holds the wrapped object (`asked`) and the function that runs a coroutine to completion (`run`).
"""

import functools
import inspect
from annotationlib import Format
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from typing import Any, Concatenate, Protocol

lazy from deskraft.client._session import BaseClient


class Run(Protocol):
    """A callable that runs a coroutine on the blocking client's event loop and waits for the result."""

    def __call__[T](self, work: Coroutine[Any, Any, T], /) -> T:
        """Return the coroutine's result, or raise its exception."""
        ...


class Section:
    """Base of the asynchronous objects that a client has as properties, such as `People`."""

    def __init__(self, client: BaseClient) -> None:
        self._client = client


class Blocking:
    """Base of the blocking wrappers. `asked` is the wrapped asynchronous object."""

    def __init__(self, asked: object, run: Run) -> None:
        self.asked = asked
        self.run = run


def call[**P, R](
    method: Callable[Concatenate[Any, P], Coroutine[Any, Any, R]],
) -> Callable[Concatenate[Any, P], R]:
    """Wrap an asynchronous method as a blocking method. The wrapper is a plain function, so `help` and `inspect` show its parameters."""

    @functools.wraps(method)
    def blocking(self: Blocking, /, *args: P.args, **kwargs: P.kwargs) -> R:
        result: R = self.run(method(self.asked, *args, **kwargs))
        return result

    return blocking


def items[**P, T](
    method: Callable[Concatenate[Any, P], AsyncIterator[T]],
) -> Callable[Concatenate[Any, P], Iterator[T]]:
    """Wrap an asynchronous generator method as a blocking generator that fetches each item on demand."""

    @functools.wraps(method)
    def blocking(self: Blocking, /, *args: P.args, **kwargs: P.kwargs) -> Iterator[T]:
        items: AsyncIterator[T] = method(self.asked, *args, **kwargs)
        while (item := self.run(_next(items))) is not _END:
            yield item

    signature = inspect.signature(method, annotation_format=Format.STRING)
    returned = str(signature.return_annotation).removeprefix("Async")
    blocking.__signature__ = signature.replace(return_annotation=returned)  # type: ignore[attr-defined]  # read by `inspect`
    return blocking


_END = sentinel("_END")


async def _next[T](items: AsyncIterator[T]) -> T | _END:
    return await anext(items, _END)
