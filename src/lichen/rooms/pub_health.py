"""A pub is a peer and a server. ``/health`` and ``lichen health`` report the problems of both."""

import msgspec

from lichen.api.health import disk_problem, get_health
from lichen.api.requests.health import GetHealth, Health, Problem
from lichen.node.errors import from_store_error
from lichen.node.runtime.service import Service
from lichen.rooms.server import Server


def problems_of_peer(service: Service) -> list[Problem]:
    """Return why a pub's peer cannot store or publish, and which of its loops keep failing."""
    problems = [Problem.of("tasks", failure.error) for failure in service.context.loops.problems()]
    if problem := disk_problem(service.store):
        problems.append(problem)
    if pause := service.store.pause:
        problems.append(Problem.of("publishing", from_store_error(pause)))
    return problems


async def health_of_pub(service: Service, pub: Server, request: GetHealth) -> Health:
    """Return the health of a pub's peer, with the problems that only the server knows."""
    health = await get_health(service, request)
    reported = {problem.words for problem in problems_of_peer(service)}
    further = [problem for problem in pub.problems() if problem.words not in reported]
    if not further:
        return health
    return msgspec.structs.replace(
        health,
        status="paused" if health.status == "paused" else "failing",
        problems=(*(health.problems or ()), *further),
    )
