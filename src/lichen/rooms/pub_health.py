"""A pub is a peer and a server. ``/health`` and ``lichen health`` report the problems of both."""

import msgspec
from msgspec import UNSET

from lichen.api.health import disk_problem, get_health
from lichen.api.requests.health import GetHealth, Health, Problem
from lichen.node.errors import ApiError, from_store_error
from lichen.node.runtime.service import Service
from lichen.rooms.database.sqlite import FREE_UP_SPACE
from lichen.rooms.server import Server
from lichen.store.errors import DISK_FULL
from lichen.system import shell
from lichen.words import N_


def problems_of_peer(service: Service) -> list[Problem]:
    """Return why a pub's peer cannot store or publish, and which of its loops keep failing."""
    problems = [Problem.of("tasks", failure.error) for failure in service.context.loops.problems()]
    if problem := _disk_problem_of_pub(service):
        problems.append(problem)
    if pause := service.store.pause:
        problems.append(Problem.of("publishing", from_store_error(pause)))
    return problems


def _disk_problem_of_pub(service: Service) -> Problem | None:
    """Return the store's ``disk_problem`` with a remedy for the pub's folder, or None."""
    store = service.store
    problem = disk_problem(store)
    if problem is None:
        return None
    trouble = store.trouble
    if trouble is not None and trouble.reason == DISK_FULL and not store.health.damage:
        remedy = FREE_UP_SPACE
    else:
        doctor = shell.join(["lichen", "doctor", "--home", str(service.home.directory)])
        remedy = N_("Next: {command}", command=doctor)
    return Problem.of("disk", ApiError("failed", problem.error.message, remedy))


async def health_of_pub(service: Service, pub: Server, request: GetHealth) -> Health:
    """Return the health of a pub's peer, with the problems that only the server knows."""
    health = await get_health(service, request)
    health = msgspec.structs.replace(health, disk=_disk_problem_of_pub(service) or UNSET)
    reported = {problem.words for problem in problems_of_peer(service)}
    further = [problem for problem in pub.problems() if problem.words not in reported]
    if not further:
        return health
    return msgspec.structs.replace(
        health,
        status="paused" if health.status == "paused" else "failing",
        problems=(*(health.problems or ()), *further),
    )
