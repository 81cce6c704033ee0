"""The issues that a pull request names with a closing keyword, as in ``Fixes %Kwa6Ey``.

A description closes nothing by itself. The peer of the maintainer who merges the request into the
default branch reads it then, and publishes a change for each issue. So all peers agree, and an edit
after the merge has no effect. A keyword in a code span or a code block is only quoted.

Only issues of the same repository count. They have the same readers, so no change or link tells
anybody of a private request. The functions that take a peer block, and are thread-safe.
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
"""The number of ids that are looked up for one pull request."""
PULLS_SEARCHED_MAX = 100
"""The number of last received pull requests among which those that fix an issue are found."""
PREFIX_CHARACTERS_MIN = 7
"""The shortest prefix that ``CLOSING`` captures, with its ``%``."""
_MARK = "\ue000"
"""A character for private use, which means nothing in Markdown."""
_MARKED_POSITION = re.compile(f"{_MARK}([0-9]{{1,9}}){_MARK}")


def issue_with_prefix(peer: Peer, repo: Repo, id_prefix: str) -> Issue | None:
    """Return the issue of a repository that a prefix names; None if there are none or several."""
    repo_ids = queries.with_prefix(peer, id_prefix)
    if list(repo_ids.values()) != [repo.id]:
        return None
    return queries.get_issue(peer, repo, min(repo_ids))


def wording_of(pull: Issue) -> str:
    """Return the text whose closing keywords count: the title and the description."""
    return f"{pull.title}\n\n{pull.text}"


def without_keywords(title: str) -> str:
    """Return a title for a merge commit, which must not close more than ``closed_by_merge``."""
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

    Only a complete id is rendered as a link.
    """
    ids = {
        prefix: target.id
        for prefix in prefixes_in(issue.text)
        if (target := issue_with_prefix(peer, issue.repo, prefix))
    }
    quoted = _quoted_positions(issue.text)

    def complete(keyword: re.Match[str]) -> str:
        full_id = None if keyword.start() in quoted else ids.get(keyword[1])
        if full_id is None or issue.text.startswith(full_id, keyword.start(1)):
            return keyword[0]
        return keyword[0].removesuffix(keyword[1]) + full_id

    return CLOSING.sub(complete, issue.text), [*ids.values()]


def closed_by_merge(peer: Peer, pull: Issue) -> list[Issue]:
    """Return the open issues that the owner closes by merging a request into the default branch.

    If the owner has approved the request, those that a stranger has named since then are left out.
    """
    prefixes = prefixes_in(wording_of(pull))
    if not prefixes:
        return []
    approved = tuple(prefixes_in(_approved_wording(peer, pull)))
    issues = filter(None, (issue_with_prefix(peer, pull.repo, prefix) for prefix in prefixes))
    closed = {
        issue.id: issue
        for issue in issues
        if issue.state == "open" and issue.id != pull.id and issue.id.startswith(approved)
    }
    return list(closed.values())


def _approved_wording(peer: Peer, pull: Issue) -> str:
    """Return a stranger's wording as it was at the owner's approval; else the present one."""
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
    """Return the items of ``issues`` for the merge of a revision: its own, then what it closes.

    ``base`` is the branch that has received the commit, and ``default`` the default branch.
    """
    assert pull.pull is not None, "an issue is not merged"
    merged = IssueChange(open=False, merged=True, object=commit, base=pull.pull.encode_base(base))
    fixed = IssueChange(open=False, object=commit, pull=pull.id)
    issues = closed_by_merge(peer, pull) if base == default else []
    return [encode_change(pull, merged), *(encode_change(issue, fixed) for issue in issues)]


def closes_of(peer: Peer, issue: Issue, default: str) -> list[LinkedIssue]:
    """Return what the owner's merge of an open request would close, given the default branch."""
    if not (issue.pull and issue.state == "open" and issue.pull.base == default):
        return []
    return [LinkedIssue(closed.id, closed.title) for closed in closed_by_merge(peer, issue)]


def fixes_for(peer: Peer, issue: Issue) -> list[LinkedIssue]:
    """Return the open pull requests that name an open issue with a closing keyword."""
    if issue.pull or issue.state != "open":
        return []
    hidden = network_of(peer, peer.id).hidden
    return [
        LinkedIssue(pull.id, pull.title)
        for pull in islice(queries.issues_of(peer, issue.repo, PULL), PULLS_SEARCHED_MAX)
        if pull.state == "open" and pull.author not in hidden
        if issue.id[:PREFIX_CHARACTERS_MIN] in wording_of(pull)  # spares parsing most descriptions
        if issue.id.startswith(tuple(prefixes_in(wording_of(pull))))
    ]
