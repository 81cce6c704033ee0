"""``/health`` for everybody, and ``/metrics`` in the text format of Prometheus, with a token."""

import secrets
import time

import psutil
from starlette.responses import JSONResponse, PlainTextResponse, Response

from lichen.rooms.website.visit import Visit, no_page


async def health(visit: Visit) -> Response:
    """Return 200 while the server is healthy, otherwise 503."""
    if visit.server.is_healthy:
        return JSONResponse({"status": "ok"})
    return JSONResponse({"status": "failing"}, 503)


async def metrics(token: str | None, visit: Visit) -> Response:
    """Return the metrics. They identify no peer."""
    if not token:
        raise no_page()
    sent = visit.request.headers.get("authorization", "")
    if not secrets.compare_digest(sent.encode("latin-1"), f"Bearer {token}".encode()):
        return Response(status_code=401, headers={"www-authenticate": "Bearer"})
    prefix = f"lichen_{visit.site.kind}"
    figures = {"members": visit.db.members.count(), **visit.server.figures()}
    values: dict[str, float] = {f"{prefix}_{name}": value for name, value in figures.items()}
    values["process_resident_memory_bytes"] = psutil.Process().memory_info().rss
    values["process_cpu_seconds_total"] = time.process_time()
    lines = []
    for name, value in values.items():
        kind = "counter" if name.endswith("_total") else "gauge"
        lines += [f"# TYPE {name} {kind}", f"{name} {value}"]
    lines.append(f"# TYPE {prefix}_disconnections_total counter")
    lines += [
        f'{prefix}_disconnections_total{{reason="{reason}"}} {count}'
        for reason, count in visit.server.close_reasons().items()
    ]
    return PlainTextResponse("\n".join(lines) + "\n", media_type="text/plain; version=0.0.4")
