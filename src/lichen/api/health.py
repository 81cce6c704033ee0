"""The health check, which monitors use and every command makes first."""

from typing import Any, Literal

from msgspec import UNSET

from lichen.api.call import own_methods
from lichen.api.requests.health import GetHealth, Health, Pause, Problem
from lichen.node.errors import ApiError
from lichen.node.runtime.feature import used_features
from lichen.node.runtime.installation import is_replaced
from lichen.node.runtime.service import Service
from lichen.node.signing.status import publishing_of
from lichen.store.store import Store
from lichen.version import __version__
from lichen.words import N_, phrase_of

BEHIND_MAX = 200
"""Messages that the views of a ready peer may lag behind, since new ones keep arriving."""


def health_of(store: Store, *, needs_views: bool) -> Literal["ok", "failing", "paused", "indexing"]:
    """Return whether the store and publishing work, and optionally whether views are complete."""
    if store.trouble is not None or store.health.damage:
        return "failing"
    if store.pause is not None:
        return "paused"
    behind = store.views.behind() if needs_views else None
    return "ok" if behind is None or behind.messages <= BEHIND_MAX else "indexing"


def backlog_of(service: Service) -> Literal["circles", "views"] | None:
    """Return ``circles`` while catching up on circles, ``views`` while indexing, or None."""
    if service.context.catch_up.progress is not None:
        return "circles"
    return "views" if health_of(service.store, needs_views=True) == "indexing" else None


def disk_problem(store: Store) -> Problem | None:
    """Return the damage that the store has found, or else why its writes fail, or None."""
    if damage := store.health.damage:
        message = N_("Data on disk is damaged: {words}.", words=phrase_of(damage))
    elif (trouble := store.trouble) is not None:
        message = N_("Cannot write to disk: {reason}.", reason=phrase_of(trouble.reason))
    else:
        return None
    return Problem.of("disk", ApiError("failed", message, N_("For a remedy, run: lichen doctor")))


def _problems_by_feature(service: Service) -> dict[str, Any]:
    return {
        feature.name: tuple(feature.health(service))
        for feature in used_features(service)
        if feature.health is not None
    }


def _other_problems(service: Service) -> tuple[Problem, ...]:
    return tuple(
        Problem.of(
            finding.check,
            ApiError("failed", finding.words, finding.remedy),
            is_failure=finding.verdict == "fail",
        )
        for feature in service.features
        for check in feature.health_checks
        for finding in check.run(service)
    )


def _guard_problems(service: Service) -> tuple[Problem, ...]:
    """Return a warning while publishing waits for other computers. It is no failure."""
    # A host and a pub report it in their own words.
    if not service.shell.is_guarded or service.home.is_host or service.home.server_kind == "pub":
        return ()
    publishing = publishing_of(service.context)
    if publishing.state != "guarded":
        return ()
    error = ApiError("refused", publishing.words, publishing.remedy)
    return (Problem.of("publishing", error, is_failure=False),)


async def get_health(service: Service, request: GetHealth) -> Health:
    """Return the state of the peer in one word."""
    status = health_of(service.store, needs_views=request.ready)
    pause = Pause.of(service.store.pause) if status == "paused" else None
    problems = _problems_by_feature(service)
    if failures := service.context.loops.problems():
        problems["tasks"] = tuple(Problem.of("tasks", failure.error) for failure in failures)
    if others := _guard_problems(service) + _other_problems(service):
        problems["problems"] = others
    has_failure = any(problem.is_failure for group in problems.values() for problem in group)
    return Health(
        status="failing" if has_failure and status != "paused" else status,
        paused=pause or UNSET,
        version=__version__ if request.version else UNSET,
        is_replaced=is_replaced() if request.version else UNSET,
        backlog=backlog_of(service) or UNSET,
        disk=disk_problem(service.store) or UNSET,
        **problems,
    )


METHODS = own_methods(get_health)
