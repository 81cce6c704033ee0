"""The push that repeats a leaver's work for programs that know no ``until``.

A repository's owner can remove a maintainer *from now on*, so that their earlier work stays. The
owner's list then has ``until``: how far each feed still counts. The owner can also *cancel*
somebody's pushes from one on, as after a theft of their key. A *leaver* is anybody of whom less
counts after the change.

Lichen 0.4.0 drops all that a removed maintainer did, and git-ssb counts even a cancelled push. Both
follow an ordinary push by the owner. So ``actions.py`` publishes this *echo* just before the list,
with the values that the leavers' refs and issues have after the change.

Current peers take from it only the branches that preserve conflicts: where two pushes were
concurrent, the loser is kept on a branch of its own.
"""

from collections.abc import Collection

from lichen.apps.git.content import Content, Refs
from lichen.apps.git.issues.content import IssueChange
from lichen.apps.git.issues.rules import Issue, encode_change
from lichen.apps.git.team.effects import Effects
from lichen.feed.message import FeedId


def echo_of(effects: Effects) -> tuple[Refs, Content]:
    """Return the refs and other members of the echo for a change; both empty if it needs none.

    A ref with the value None is deleted. The members are ``issues``, the repeated changes, and
    ``head``, the default branch.
    """
    after = effects.after
    leavers = set(effects.leavers)
    # ``former`` has the people who were removed from some point on. If it is empty before and
    # after, the leavers are removed for the whole history.
    if not (leavers and (after.trust.former or effects.before.trust.former)):
        return {}, {}  # older programs understand a list for the whole history
    members: Content = {}
    items = [item for old, new in effects.issues if (item := _restating_item(old, new, leavers))]
    if items:
        members["issues"] = [*items]
    # Where several maintainers must agree, the owner's push is only a proposal. Repeating refs
    # would move nothing, and only replace the owner's own proposal.
    if after.trust.threshold > 1:
        return {}, members
    resolved = after.resolved
    # Repeat each ref that a leaver has pushed to, and the branches for the losers of its conflicts.
    ref_names = {
        claim.name for claim in effects.before.lineage[-1].claims if claim.author in leavers
    }
    ref_names |= {
        conflict.ref for conflict in resolved.conflicts if conflict.other.name in ref_names
    }
    # A ref that is ``behind`` has a newer value whose commits are missing. Repeating the value
    # that this peer has would take the ref back for older programs.
    ref_names -= {claim.name for claim in resolved.behind}
    if ref_names and after.head in after.refs:
        members["head"] = after.head
    return {name: after.refs.get(name) for name in sorted(ref_names)}, members


def _restating_item(old: Issue, new: Issue, leavers: Collection[FeedId]) -> Content:
    """Return a change that sets all that the leavers changed in an issue to its new value.

    ``old`` and ``new`` are the issue before and after the change of the team. The result is an item
    for a message's ``issues``; empty if the leavers changed nothing that is repeated.
    """
    changes = [event.change for event in old.events if event.author in leavers]
    changed_state = any(change.open is not None or change.merged for change in changes)
    restated = IssueChange(
        open=new.state == "open" if changed_state else None,
        merged=(changed_state and new.state == "merged") or None,
        title=new.title if any(change.title for change in changes) else None,
        labels={name: name in new.labels for change in changes for name in change.labels},
        assignees={feed: feed in new.assignees for change in changes for feed in change.assignees},
        object=new.closed_by.change.object if changed_state and new.closed_by else None,
    )
    return {} if restated == IssueChange() else encode_change(new, restated)
