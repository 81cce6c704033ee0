"""The people of a repository, and the page that shows what a change of its team would do."""

import asyncio
import re
from collections.abc import Mapping

from lichen.apps.git.api import ROLES
from lichen.apps.git.pages.frame import people_in, repo_path, show_in_repo
from lichen.apps.git.repos.copies import ask_holders, holders_of
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.repos.queries import stars_of
from lichen.apps.git.repos.replication import keep
from lichen.apps.git.team import actions
from lichen.apps.git.team.actions import Outcome
from lichen.apps.git.team.readers import readers_of
from lichen.apps.git.team.rules import Change
from lichen.apps.git.team.service import team_warnings
from lichen.sdk import ApiError
from lichen.sdk.web import Answer, Moved, Visit
from lichen.words import N_

PEOPLE_MAX = 100
PUSHES_MAX = 100
"""The number of a person's last pushes from which the owner can choose the first to cancel."""
_FIELDS = ("remove", "threshold", "owner", "leave", "scope")


async def show_people(visit: Visit, mirror: Mirror, error: ApiError | None = None) -> Answer:
    """Show the people of a repository."""
    peer = visit.peer
    repo = mirror.repo
    trust = mirror.trust
    pushers = {claim.author for claim in mirror.lineage[-1].claims} - {*trust.ever}
    keyholders = await asyncio.to_thread(readers_of, peer, repo)
    lists = {
        "maintainers": list(dict.fromkeys((trust.owner, *trust.named, *trust.added))),
        "former": [feed for feed in trust.ever if feed in trust.former][-PEOPLE_MAX:],
        "checkers": [*trust.checkers],
        "pushers": sorted(pushers)[:PEOPLE_MAX],
        "stars": (await asyncio.to_thread(stars_of, peer, repo))[:PEOPLE_MAX],
        "readers": [each.id for each in keyholders],
    }
    holders = await asyncio.to_thread(holders_of, peer, repo)
    data = {
        **lists,
        "trust": trust,
        "roles": {each.id: ROLES[each.role] for each in keyholders},
        "team_warnings": await asyncio.to_thread(lambda: [*team_warnings(peer, mirror)]),
        "holders": holders,
        "withheld": mirror.fetch.withheld,
        "is_kept": mirror.fetch.is_kept,
        "was_asked": "asked" in visit.query,
        "typed": visit.form or visit.query,
        "fault": error,
    }
    people = [*holders, *(feed for found in lists.values() for feed in found)]
    return await show_in_repo(visit, mirror, "git/people.html", data, people, 400 if error else 200)


async def _apply(visit: Visit, mirror: Mirror, typed: Mapping[str, str], is_dry: bool) -> Outcome:
    """Make the change that a form asks for. ``scope`` is "now", the first push to cancel, or ""."""
    peer = visit.peer
    repo = mirror.repo
    if heirs := await people_in(peer, typed, "owner"):
        if heirs[1:]:
            raise ApiError("usage", N_("A repository has one owner."))
        leaves = bool(typed.get("leave"))
        return await actions.hand_over(peer, repo, heirs[0], leaves=leaves, is_dry_run=is_dry)
    threshold = None
    if (number := typed.get("threshold")) is not None:
        threshold = int(number) if re.fullmatch(r"\s*\d{1,9}\s*", number) else 0
    scope = typed.get("scope", "")
    change = Change(
        add=await people_in(peer, typed, "add"),
        remove=await people_in(peer, typed, "remove"),
        threshold=threshold,
        is_from_now=scope == "now",
        cancel=await actions.cancelling(peer, repo, [scope] if scope.startswith("%") else []),
        add_checkers=await people_in(peer, typed, "add-checker"),
        remove_checkers=await people_in(peer, typed, "remove-checker"),
    )
    return await actions.change_team(peer, repo, change, is_dry_run=is_dry)


async def show_change(visit: Visit, mirror: Mirror) -> Answer:
    """Show what a removal, a new threshold or a hand-over would do, and offer to make it."""
    typed = {name: visit.query[name] for name in _FIELDS if name in visit.query}
    try:
        outcome = await _apply(visit, mirror, typed, is_dry=True)
        leavers = await people_in(visit.peer, typed, "remove")
    except ApiError as error:
        return await show_people(visit, mirror, error)
    if not outcome.notes or leavers[1:]:
        return Moved(f"{repo_path(mirror.repo)}/people")
    heir = outcome.mirror.trust.owner if typed.get("owner") else None
    updates = reversed(mirror.lineage[-1].updates)
    pushes = [e for e in updates if e.author in leavers and e.refs and mirror.trust.counts(e)]
    data = {
        "fields": typed | ({"owner": heir} if heir else {}),
        "leaver": next(iter(leavers), None),
        "heir": heir,
        "threshold": outcome.mirror.trust.threshold,
        "notes": outcome.notes,
        "is_harmless": not outcome.moved and typed.get("scope") == "now",
        "pushes": [
            {"id": each.key, "ms": each.claimed_ms, "refs": each.refs}
            for each in pushes[:PUSHES_MAX]
        ],
    }
    people = [*leavers, *filter(None, [heir])]
    return await show_in_repo(visit, mirror, "git/change.html", data, people)


async def change_people(visit: Visit, mirror: Mirror) -> Answer:
    """Change maintainers, checkers, the threshold or the owner."""
    try:
        await _apply(visit, mirror, visit.form, is_dry=False)
    except ApiError as error:
        return await show_people(visit, mirror, error)
    return Moved(f"{repo_path(mirror.repo)}/people")


async def ask_for_copies(visit: Visit, mirror: Mirror) -> Answer:
    """Ask the connected peers whether they have a copy."""
    await ask_holders(visit.peer, mirror)
    return Moved(f"{repo_path(mirror.repo)}/people?asked#copies")


async def keep_repo(visit: Visit, mirror: Mirror) -> Answer:
    """Keep the repository, including all packs of the people in ``from``."""
    await keep(visit.peer, mirror.repo, await people_in(visit.peer, visit.form, "from"))
    return Moved(f"{repo_path(mirror.repo)}/people")
