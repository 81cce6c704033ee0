"""Checks: the reviews of the people whom a repository's owner has named as its checkers."""

from collections.abc import Sequence

from lichen.apps.git.issues.pulls import read_revisions
from lichen.apps.git.issues.rules import Issue, apply_checks
from lichen.apps.git.repos.queries import name_people, trust_of
from lichen.sdk import Peer
from lichen.words import N_, Phrase


def add_checks(peer: Peer, issues: Sequence[Issue]) -> None:
    """Fill in the checks of the open pull requests among issues of one repository. Blocking."""
    pulls = [each for each in issues if each.pull and each.state == "open"]
    checkers = trust_of(peer, pulls[0].repo).checkers if pulls else ()
    known = read_revisions(peer, pulls) if checkers else {}
    for each in pulls:
        if revisions := known.get(each.id):
            apply_checks(each, revisions[-1].commit, checkers)


def doubts_about(peer: Peer, issue: Issue) -> list[Phrase]:
    """Return a sentence for each check that has not passed, and each request for changes."""
    doubts = []
    for feed in issue.objectors():
        named = {"id": issue.id[:9], "who": name_people(peer, feed)}
        if feed in issue.checkers:
            doubts.append(N_("The check of {id} by {who} has failed.", **named))
        else:
            doubts.append(N_("{who} has requested changes to {id}.", **named))
    if waiting := [feed for feed, result in issue.checkers.items() if result == "waiting"]:
        who = name_people(peer, *waiting)
        doubts.append(N_("{who} has not checked {id} yet.", id=issue.id[:9], who=who))
    return doubts
