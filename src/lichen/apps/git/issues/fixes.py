"""The issues that a pull request names with a closing keyword, as in ``Fixes %Kwa6Ey``.

A description closes nothing by itself. The peer of the maintainer who merges the request into the
default branch reads it then, and publishes a change for each issue. So all peers agree, and an edit
after the merge has no effect. A keyword in a code span or a code block is only quoted.

Only issues of the same repository count. They have the same readers, so no change or link tells
anybody of a private request.

``push_hook.py`` and ``actions.py`` publish the changes, and the pages and methods show the links.
"The user" is the person whose key this peer holds. The functions that take a peer block, and are
thread-safe.
"""

import re
from itertools import islice

from lichen.apps.git.content import Content, Repo
from lichen.apps.git.issues import queries
from lichen.apps.git.issues.api import LinkedIssue
from lichen.apps.git.issues.content import CLOSING, PULL, IssueChange, parse_text
from lichen.apps.git.issues.rules import Issue, encode_change
from lichen.apps.git.repos.queries import get_message, trust_of
from lichen.feed.message import MsgId
from lichen.sdk import Peer, network_of
from lichen.text.markdown import parse_text as parse_markdown

KEYWORDS_MAX = 50
"""The most ids that are looked up for one pull request. Later keywords are ignored."""
PULLS_SEARCHED_MAX = 100
"""How many of the last received pull requests are searched for those that fix an issue."""
PREFIX_CHARACTERS_MIN = 7
"""The shortest prefix that ``CLOSING`` captures, with its ``%``."""
_MARK = "\ue000"
"""A private-use character, which means nothing in Markdown. It encloses a keyword's position."""
_MARKED_POSITION = re.compile(f"{_MARK}([0-9]{{1,9}}){_MARK}")


def issue_with_prefix(peer: Peer, repo: Repo, id_prefix: str) -> Issue | None:
    """Return the issue or pull request of a repository whose id has a prefix.

    None if there is none, or if several have the prefix, even in other repositories.
    """
    repo_by_issue_id = queries.with_prefix(peer, id_prefix)
    if list(repo_by_issue_id.values()) != [repo.id]:
        return None
    return queries.get_issue(peer, repo, min(repo_by_issue_id))


def wording_of(pull: Issue) -> str:
    """Return the text whose closing keywords count: the title and the description."""
    return f"{pull.title}\n\n{pull.text}"


def without_keywords(title: str) -> str:
    """Return a title with the ``%`` of its closing keywords removed, for a merge commit.

    Keywords in commits close issues too, and a merge must not close more than ``closed_by_merge``.
    """
    return CLOSING.sub(lambda keyword: keyword[0].replace("%", ""), title)


def _quoted_positions(text: str) -> set[int]:
    """Return the positions of the closing keywords that are within code in a Markdown text."""
    # The parser reports no positions, so each keyword carries its own through it.
    marked, count = CLOSING.subn(
        lambda keyword: f"{keyword[0]}{_MARK}{keyword.start()}{_MARK}", text
    )
    blocks = parse_markdown(marked, words_only=True) if count else ()
    tokens = (token for block in blocks for token in (block, *(block.children or ())))
    code = " ".join(token.content for token in tokens if token.tag == "code")
    return set(map(int, _MARKED_POSITION.findall(code)))


def prefixes_in(text: str) -> list[str]:
    """Return the id prefixes after the closing keywords of a Markdown text, except within code."""
    quoted = _quoted_positions(text)
    prefixes = (keyword[1] for keyword in CLOSING.finditer(text) if keyword.start() not in quoted)
    return list(dict.fromkeys(prefixes))[:KEYWORDS_MAX]


def linked_description(peer: Peer, issue: Issue) -> tuple[str, list[MsgId]]:
    """Return a description with complete ids after closing keywords, and those ids.

    Only a complete id is rendered as a link. A prefix that names no single issue stays as it is.
    """
    ids = {
        prefix: target.id
        for prefix in prefixes_in(issue.text)
        if (target := issue_with_prefix(peer, issue.repo, prefix))
    }
    quoted = _quoted_positions(issue.text)

    def complete(keyword: re.Match[str]) -> str:
        full_id = None if keyword.start() in quoted else ids.get(keyword[1])
        # A keyword captures a complete id without its ``=.sha256``, which must not be doubled.
        if full_id is None or issue.text.startswith(full_id, keyword.start(1)):
            return keyword[0]
        return keyword[0].removesuffix(keyword[1]) + full_id

    return CLOSING.sub(complete, issue.text), [*ids.values()]


def closed_by_merge(peer: Peer, pull: Issue) -> list[Issue]:
    """Return the open issues that the user closes by merging a request into the default branch.

    If the user has approved a non-maintainer's request, the issues that it has named only since
    then are left out. Otherwise its author could have any issue closed by editing the text after
    the review.
    """
    prefixes = prefixes_in(wording_of(pull))
    if not prefixes:
        return []
    approved_prefixes = tuple(prefixes_in(_approved_wording(peer, pull)))
    issues = filter(None, (issue_with_prefix(peer, pull.repo, prefix) for prefix in prefixes))
    closed = {
        issue.id: issue
        for issue in issues
        if issue.state == "open" and issue.id != pull.id and issue.id.startswith(approved_prefixes)
    }
    return list(closed.values())


def _approved_wording(peer: Peer, pull: Issue) -> str:
    """Return a non-maintainer's title and description as they were at the user's approval.

    Return the present wording if the user's last review is no approval, or the author is a
    maintainer.
    """
    event = pull.last_review_by(peer.id)
    if not (event and event.review and event.review.verdict == "approve"):
        return wording_of(pull)
    approval = peer.log.get(event.id)
    root = get_message(peer, pull.id)
    if not (approval and root) or pull.author in trust_of(peer, pull.repo).counted:
        return wording_of(pull)
    title, text = parse_text(root.content)
    for edit in pull.events:
        # By arrival, since a false date can put an edit before the approval in the discussion.
        stored = peer.log.get(edit.id)
        if stored and stored.received_no < approval.received_no:
            title = edit.change.title or title
            text = text if edit.change.text is None else edit.change.text
    return f"{title}\n\n{text}"


def merge_items(peer: Peer, pull: Issue, commit: str, base: str, default: str) -> list[Content]:
    """Return the changes that record a merge: the request's own, then one per issue it closes.

    Each is an item for a message's ``issues``. ``commit`` is the merged revision, ``base`` the
    branch that has received it, and ``default`` the default branch.
    """
    assert pull.pull is not None, "an issue is not merged"
    merged = IssueChange(open=False, merged=True, object=commit, base=pull.pull.encode_base(base))
    fixed = IssueChange(open=False, object=commit, pull=pull.id)
    issues = closed_by_merge(peer, pull) if base == default else []
    return [encode_change(pull, merged), *(encode_change(issue, fixed) for issue in issues)]


def closes_of(peer: Peer, issue: Issue, default: str) -> list[LinkedIssue]:
    """Return what the user's merge of an open request would close, given the default branch."""
    if not (issue.pull and issue.state == "open" and issue.pull.base == default):
        return []
    return [LinkedIssue(closed.id, closed.title) for closed in closed_by_merge(peer, issue)]


def fixes_for(peer: Peer, issue: Issue) -> list[LinkedIssue]:
    """Return the open pull requests that name an open issue with a closing keyword."""
    if issue.pull or issue.state != "open":
        return []
    # Hidden are the people whom the user blocks or mutes, or who are hidden by others' blocks.
    hidden = network_of(peer, peer.id).hidden
    return [
        LinkedIssue(pull.id, pull.title)
        for pull in islice(queries.issues_of(peer, issue.repo, PULL), PULLS_SEARCHED_MAX)
        if pull.state == "open" and pull.author not in hidden
        if issue.id[:PREFIX_CHARACTERS_MIN] in wording_of(pull)  # spares parsing most descriptions
        if issue.id.startswith(tuple(prefixes_in(wording_of(pull))))
    ]
