"""OpenTelemetry traces, sent by OTLP over HTTP. Imported only when cluster.yml has `tracing`.

The trace id of a write is its request id, which every member derives independently. So no trace context is stored in the log,
and all members make the same sampling decision. Spans are created after the work has finished, and are exported on the SDK's
thread through a bounded queue.
"""

import threading
import time
from collections.abc import Mapping
from uuid import UUID

from opentelemetry.context import Context
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from opentelemetry.sdk.trace.id_generator import RandomIdGenerator
from opentelemetry.sdk.trace.sampling import TraceIdRatioBased
from opentelemetry.trace import Link, Span, SpanKind, StatusCode, get_current_span
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from deskraft.node.config.web import TracingConfig

SEND_EVERY_MS = 1_000
# How long shutdown waits for the last spans to be exported, so that an unreachable collector cannot block it.
CLOSE_SECONDS = 1.0


class _Ids(RandomIdGenerator):
    request_id = ""

    def generate_trace_id(self) -> int:
        """Return the current request id as the trace id."""
        return UUID(self.request_id).int


class Tracing:
    """Creates and exports the trace spans of one node. Use it only on the event loop."""

    def __init__(self, config: TracingConfig, cluster: str, node_id: str, release: str) -> None:
        self._ids = _Ids()
        service = {"name": "deskraft", "namespace": cluster, "instance.id": node_id, "version": release}
        self._provider = TracerProvider(
            sampler=TraceIdRatioBased(config.sample_percent / 100),
            resource=Resource({f"service.{name}": value for name, value in service.items()}),
            id_generator=self._ids,
            shutdown_on_exit=False,
        )
        exporter = OTLPSpanExporter(endpoint=config.endpoint)
        self._provider.add_span_processor(BatchSpanProcessor(exporter, schedule_delay_millis=SEND_EVERY_MS))
        self._tracer = self._provider.get_tracer("deskraft")

    def request(
        self, request_id: str, seconds: float, method: str, route: str, status: int, traceparent: str
    ) -> None:
        """Record a span for a finished HTTP request. The caller's trace is linked, not continued, because callers are not trusted."""
        context = TraceContextTextMapPropagator().extract({"traceparent": traceparent})
        caller = get_current_span(context).get_span_context()
        attributes: dict[str, str | int] = {
            "http.request.method": method,
            "http.route": route,
            "http.response.status_code": status,
        }
        links = [Link(caller)] if caller.is_valid else []
        span = self._begun(f"{method} {route}", SpanKind.SERVER, request_id, seconds, attributes, links)
        if status >= 500:
            span.set_status(StatusCode.ERROR)
        span.end()

    def command(self, request_id: str, seconds: float, index: int, outcome: str, role: str) -> None:
        """Record a span for a command that this node has applied. On the leader, the span starts when the command was proposed."""
        attributes: dict[str, str | int] = {"deskraft.index": index, "deskraft.outcome": outcome}
        name = "commit" if role == "leader" else "apply"
        self._begun(name, SpanKind.INTERNAL, request_id, seconds, attributes, []).end()

    def _begun(
        self,
        name: str,
        kind: SpanKind,
        request_id: str,
        seconds: float,
        attributes: Mapping[str, str | int],
        links: list[Link],
    ) -> Span:
        self._ids.request_id = request_id
        return self._tracer.start_span(
            name, Context(), kind, attributes, links, time.time_ns() - int(seconds * 1e9)
        )

    def close(self) -> None:
        """Export the remaining spans, blocking for at most CLOSE_SECONDS."""
        closing = threading.Thread(target=self._provider.shutdown, daemon=True)
        closing.start()
        closing.join(CLOSE_SECONDS)
