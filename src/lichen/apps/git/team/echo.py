"""The push that repeats a leaver's work for programs that know no ``until``.

Lichen 0.4.0 drops all that a removed maintainer did, and git-ssb counts even a cancelled push. Both
follow an ordinary push by the owner. Current peers take from it only the branches that preserve
conflicts.
"""

from collections.abc import Collection

from lichen.apps.git.content import Content, Refs
from lichen.apps.git.issues.content import IssueChange
from lichen.apps.git.issues.rules import Issue, encode_change
from lichen.apps.git.team.effects import Effects
from lichen.feed.message import FeedId


def echo_of(effects: Effects) -> tuple[Refs, Content]:
    """Return the refs and other members of the echo for a change; both empty if it needs none."""
    after = effects.after
    leavers = set(effects.leavers)
    if not (leavers and (after.trust.former or effects.before.trust.former)):
        return {}, {}  # older programs understand a list for the whole history
    members: Content = {}
    if items := [item for each in effects.issues if (item := _restated(*each, leavers))]:
        members["issues"] = [*items]
    if after.trust.threshold > 1:
        return {}, members  # it would only replace the owner's own proposal
    resolved = after.resolved
    names = {claim.name for claim in effects.before.lineage[-1].claims if claim.author in leavers}
    names |= {each.ref for each in resolved.conflicts if each.other.name in names}
    names -= {claim.name for claim in resolved.behind}
    if names and after.head in after.refs:
        members["head"] = after.head
    return {name: after.refs.get(name) for name in sorted(names)}, members


def _restated(old: Issue, new: Issue, leavers: Collection[FeedId]) -> Content:
    """Return an item with the present value of all that the leavers have changed in an issue."""
    changes = [each.change for each in old.events if each.author in leavers]
    has_state = any(each.open is not None or each.merged for each in changes)
    change = IssueChange(
        open=new.state == "open" if has_state else None,
        merged=(has_state and new.state == "merged") or None,
        title=new.title if any(each.title for each in changes) else None,
        labels={name: name in new.labels for each in changes for name in each.labels},
        assignees={feed: feed in new.assignees for each in changes for feed in each.assignees},
        object=new.closed_by.change.object if has_state and new.closed_by else None,
    )
    return {} if change == IssueChange() else encode_change(new, change)
