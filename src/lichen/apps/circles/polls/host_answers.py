"""Whether a result rests on the answers that a host's computer has signed.

A *host* runs the peers of other members and has their keys, so it could have answered in their
place. That is worth a reader's attention only if the result would not stand without trusting the
host. The poll's page then names the host beside the result. Counting is not affected.

A *verdict* is a poll's result, such as passed or rejected, and ``tally.count`` has the answers that
give it. ``poll.hosts`` has a *share* for each host: how many of these answers its computer signed.
"""

from collections.abc import Collection

from lichen.apps.circles import api, rules
from lichen.apps.circles.polls.absences import could_change
from lichen.apps.circles.rules import Tally
from lichen.feed.message import FeedId
from lichen.sdk import Peer


def could_decide_result(tally: Tally, people: Collection[FeedId]) -> bool:
    """Return whether the verdict could differ if ``people`` had answered otherwise, or not at all.

    A sign-up or a task has no verdict. A poll with an ``origin`` is a copy whose totals a wider
    circle adds up, so any answer to it may decide. Pure.
    """
    if not people:
        return False
    if tally.poll.origin is not None:
        return True
    # ``count.verdict`` is what the answers give, even before a close. It is None for a sign-up, a
    # task and an invalid close.
    if tally.count.verdict is None:
        return False
    # ``could_change`` tries them on each option. Not answering is a case of its own, which can cost
    # a proposal its quorum, the share of members who must answer.
    others = [answer for answer in tally.count.answers if answer.author not in people]
    without_them = rules.count_of(tally.poll, tally.electorate, others)
    return without_them.verdict != tally.count.verdict or could_change(tally, people)


def deciding_shares(peer: Peer, tally: Tally, poll: api.PollSummary) -> list[api.HostShare]:
    """Return those of ``poll.hosts`` whose answers decide the result. Thread-safe.

    Each host is judged alone. The list is empty while the page shows no result, not even a
    provisional one: that enough have pledged (``is_reached``), or the result so far after the
    deadline.
    """
    has_result = poll.verdict is not None or poll.is_reached or poll.has_result_so_far
    if not (has_result and poll.hosts):
        return []
    # A host's share includes the host's own answer. But ``count_by_host`` counts that only beside
    # an answer of somebody whom they host, and gets one answer at a time below. So each set starts
    # with its host.
    signed_by = {share.host: {share.host} for share in poll.hosts}
    for answer in tally.count.answers:
        # This yields the host whose computer signed the answer, or nothing if its author was not
        # hosted at the time.
        for host in peer.circles.count_by_host([answer.statement]):
            signed_by.setdefault(host, set()).add(answer.author)
    return [share for share in poll.hosts if could_decide_result(tally, signed_by[share.host])]
