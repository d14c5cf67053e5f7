"""The decorators that declare a route on its handler."""

from collections.abc import Callable
from typing import Concatenate, Protocol

from deskraft.api.core.routing.endpoint import Endpoint, Handler, Method, Route


class _Decorator(Protocol):
    def __call__[H: Handler](self, handler: H, /) -> H: ...


class Routes(list[Endpoint]):
    """The endpoints of a module, in the order of declaration.

    `@ROUTES.post(path, summary, answers, ...)` takes the fields of `Route` and returns the handler unchanged.
    """

    def __init__(self) -> None:
        super().__init__()
        self.get = self._bind_method(Route, "GET")
        self.post = self._bind_method(Route, "POST")
        self.put = self._bind_method(Route, "PUT")
        self.patch = self._bind_method(Route, "PATCH")
        self.delete = self._bind_method(Route, "DELETE")

    def _bind_method[**Arguments](
        self, make_route: Callable[Concatenate[Method, Arguments], Route], method: Method
    ) -> Callable[Arguments, _Decorator]:
        """Return the decorator factory for one HTTP method.

        `Route` is passed as `make_route` so that the type checker derives the decorator's arguments from its fields.
        """

        def declare(*args: Arguments.args, **kwargs: Arguments.kwargs) -> _Decorator:
            route = make_route(method, *args, **kwargs)

            def register[H: Handler](handler: H, /) -> H:
                self.append(Endpoint(**vars(route), handler=handler))
                return handler

            return register

        return declare
