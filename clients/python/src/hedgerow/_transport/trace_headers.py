from collections.abc import Mapping

from opentelemetry import context, propagate

_NO_TRACE: Mapping[str, str] = {}


def trace_headers() -> Mapping[str, str]:
    """The headers that continue the caller's OpenTelemetry context."""
    if not context.get_current():
        return _NO_TRACE
    headers: dict[str, str] = {}
    propagate.inject(headers)
    return headers


def join_trace(traceparent: str, tracestate: str) -> None:
    """Makes a sender's span the current one, for the rest of the current context."""
    if traceparent:
        context.attach(propagate.extract({"traceparent": traceparent, "tracestate": tracestate}))
