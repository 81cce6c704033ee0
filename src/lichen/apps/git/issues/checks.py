"""Checks: the reviews of the people whom a repository's owner has named as its checkers.

A checker is usually a bot that runs tests. Its check of a pull request has passed if it approved
the latest revision (the last commit pushed to the request's branch), has failed if it requested
changes to it, and is waiting otherwise. No result prevents a merge: it only causes a warning.

``queries.py`` and ``push_hook.py`` call ``add_checks`` on the issues that they have read.
"""

from collections.abc import Sequence

from lichen.apps.git.issues.pulls import read_revisions
from lichen.apps.git.issues.rules import Issue, apply_checks
from lichen.apps.git.repos.queries import name_people, trust_of
from lichen.sdk import Peer
from lichen.words import N_, Phrase


def add_checks(peer: Peer, issues: Sequence[Issue]) -> None:
    """Set ``checkers`` and ``checks`` of the open pull requests among ``issues``. Blocking.

    All issues must be of one repository. A request without a known revision gets no checks.
    """
    open_pulls = [issue for issue in issues if issue.pull and issue.state == "open"]
    checkers = trust_of(peer, open_pulls[0].repo).checkers if open_pulls else ()
    # Revisions are found by reading all pushes, which is needless without checkers.
    revisions_by_id = read_revisions(peer, open_pulls) if checkers else {}
    for pull in open_pulls:
        if revisions := revisions_by_id.get(pull.id):
            apply_checks(pull, revisions[-1].commit, checkers)


def doubts_about(peer: Peer, issue: Issue) -> list[Phrase]:
    """Return the warnings for a merge: failed checks, requested changes, and awaited checks.

    It knows of checks only after ``add_checks``.
    """
    doubts = []
    for feed in issue.objectors():
        placeholders = {"id": issue.id[:9], "who": name_people(peer, feed)}
        if feed in issue.checkers:
            doubts.append(N_("The check of {id} by {who} has failed.", **placeholders))
        else:
            doubts.append(N_("{who} has requested changes to {id}.", **placeholders))
    if waiting := [feed for feed, result in issue.checkers.items() if result == "waiting"]:
        who = name_people(peer, *waiting)
        doubts.append(N_("{who} has not checked {id} yet.", id=issue.id[:9], who=who))
    return doubts
