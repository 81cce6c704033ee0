"""The People tab of a repository, and the page that shows what a change of its team would do.

The team is the *owner*, the *maintainers*, whose pushes move branches, and the *checkers*, whose
reviews show as checks. The *threshold* is the number of maintainers who must push a commit.

Removing a maintainer or changing the threshold can undo work, and a hand-over is final. So their
forms lead to ``show_change``, a dry run. Its button posts the same fields to ``change_people``.

The app's ``pages/routes.py`` calls these functions with the ``Visit``, one request, and the
``Mirror``, the repository's present state on this peer.
"""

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
"""The most people in each of the lists of former maintainers, pushers and stars."""
PUSHES_MAX = 100
"""The number of a person's last pushes from which the owner can choose the first to cancel."""
_PREVIEWED_FIELDS = ("remove", "threshold", "owner", "leave", "scope")
"""The fields that ``show_change`` takes from the query, and passes on to its own form."""


async def show_people(visit: Visit, mirror: Mirror, error: ApiError | None = None) -> Answer:
    """Show the people of a repository. ``error`` is why a submitted form was refused."""
    peer = visit.peer
    repo = mirror.repo
    trust = mirror.trust
    # Who has pushed, but is no maintainer and has no earlier work that counts.
    pushers = {claim.author for claim in mirror.lineage[-1].claims} - {*trust.ever}
    keyholders = await asyncio.to_thread(readers_of, peer, repo)
    people_by_role = {
        "maintainers": list(dict.fromkeys((trust.owner, *trust.named, *trust.added))),
        "former": [feed for feed in trust.ever if feed in trust.former][-PEOPLE_MAX:],
        "checkers": [*trust.checkers],
        "pushers": sorted(pushers)[:PEOPLE_MAX],
        "stars": (await asyncio.to_thread(stars_of, peer, repo))[:PEOPLE_MAX],
        "readers": [reader.id for reader in keyholders],
    }
    holders = await asyncio.to_thread(holders_of, peer, repo)
    data = {
        **people_by_role,
        "trust": trust,
        "roles": {reader.id: ROLES[reader.role] for reader in keyholders},
        "team_warnings": await asyncio.to_thread(lambda: [*team_warnings(peer, mirror)]),
        "holders": holders,  # the peers that have confirmed a full copy, and when
        "withheld": mirror.fetch.withheld,  # whose pushes exceed the allowance for strangers
        "is_kept": mirror.fetch.is_kept,  # this peer stores the repository for others
        "was_asked": "asked" in visit.query,  # ``ask_for_copies`` redirects with it
        "typed": visit.form or visit.query,  # to fill a refused form in again
        "fault": error,
    }
    people = [*holders, *(feed for feeds in people_by_role.values() for feed in feeds)]
    status = 400 if error else 200
    return await show_in_repo(visit, mirror, "git/people.html", data, people=people, status=status)


async def _change_from_form(
    visit: Visit, mirror: Mirror, fields: Mapping[str, str], is_dry: bool
) -> Outcome:
    """Make the change that a form asks for, or with ``is_dry`` only work out its outcome.

    ``owner`` asks for a hand-over, and with ``leave`` the old owner does not stay a maintainer. For
    other changes, ``scope`` says from when they apply: "now", the id of the first push to cancel,
    or "" for the whole history.
    """
    peer = visit.peer
    repo = mirror.repo
    if heirs := await people_in(peer, fields, "owner"):
        if heirs[1:]:
            raise ApiError("usage", N_("A repository has one owner."))
        leaves = bool(fields.get("leave"))
        return await actions.hand_over(peer, repo, heirs[0], leaves=leaves, is_dry_run=is_dry)
    threshold = None
    if (number := fields.get("threshold")) is not None:
        # Anything but a number becomes 0, which ``change_team`` refuses with the allowed range.
        threshold = int(number) if re.fullmatch(r"\s*\d{1,9}\s*", number) else 0
    scope = fields.get("scope", "")
    change = Change(
        add=await people_in(peer, fields, "add"),
        remove=await people_in(peer, fields, "remove"),
        threshold=threshold,
        is_from_now=scope == "now",
        cancel=await actions.cancel_limits(peer, repo, [scope] if scope.startswith("%") else []),
        add_checkers=await people_in(peer, fields, "add-checker"),
        remove_checkers=await people_in(peer, fields, "remove-checker"),
    )
    return await actions.change_team(peer, repo, change, is_dry_run=is_dry)


async def show_change(visit: Visit, mirror: Mirror) -> Answer:
    """Show what a removal, a new threshold or a hand-over would do, and offer to make it."""
    fields = {name: visit.query[name] for name in _PREVIEWED_FIELDS if name in visit.query}
    try:
        outcome = await _change_from_form(visit, mirror, fields, is_dry=True)
        leavers = await people_in(visit.peer, fields, "remove")
    except ApiError as error:
        return await show_people(visit, mirror, error)
    # Without notes, nothing would change. The page can describe the removal of one person only.
    if not outcome.notes or leavers[1:]:
        return Moved(f"{repo_path(mirror.repo)}/people")
    heir = outcome.mirror.trust.owner if fields.get("owner") else None
    updates = reversed(mirror.lineage[-1].updates)
    pushes = [
        update
        for update in updates
        if update.author in leavers and update.refs and mirror.trust.counts(update)
    ]
    data = {
        # The typed name of the heir is replaced by the id that it was resolved to.
        "fields": fields | ({"owner": heir} if heir else {}),
        "leaver": next(iter(leavers), None),
        "heir": heir,
        "threshold": outcome.mirror.trust.threshold,
        "notes": outcome.notes,
        "is_harmless": not outcome.moved and fields.get("scope") == "now",
        "pushes": [
            {"id": push.key, "ms": push.claimed_ms, "refs": push.refs}
            for push in pushes[:PUSHES_MAX]
        ],
    }
    people = [*leavers, *filter(None, [heir])]
    return await show_in_repo(visit, mirror, "git/change.html", data, people)


async def change_people(visit: Visit, mirror: Mirror) -> Answer:
    """Change maintainers, checkers, the threshold or the owner."""
    try:
        await _change_from_form(visit, mirror, visit.form, is_dry=False)
    except ApiError as error:
        return await show_people(visit, mirror, error)
    return Moved(f"{repo_path(mirror.repo)}/people")


async def ask_for_copies(visit: Visit, mirror: Mirror) -> Answer:
    """Ask the connected peers whether they have a copy."""
    await ask_holders(visit.peer, mirror)
    return Moved(f"{repo_path(mirror.repo)}/people?asked#copies")


async def keep_repo(visit: Visit, mirror: Mirror) -> Answer:
    """Keep the repository: fetch it, and store it for other peers.

    All pushes of the people in the field ``from`` are fetched, even beyond the allowance for
    strangers.
    """
    await keep(visit.peer, mirror.repo, await people_in(visit.peer, visit.form, "from"))
    return Moved(f"{repo_path(mirror.repo)}/people")
