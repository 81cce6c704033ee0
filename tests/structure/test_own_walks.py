"""Only listed files follow continuations or replaced keys without ``Community``."""

import re
from pathlib import Path

import lichen

WALK = re.compile(
    r"\.(predecessors|newest_key|earlier_keys)\(|circles\.successors\b|(circle|\])\.continuation\("
    r"|get\(\w+\.continues\b|while .*\.continues\b"
)
REASONS = {
    "it explains a count or times a close, which go by one circle's minutes": [
        "apps/circles/departures.py",
        "apps/circles/dropouts.py",
        "apps/circles/pages/poll.py",
        "apps/circles/polls/absences.py",
        "apps/circles/polls/moves.py",
        "apps/circles/polls/news.py",
        "apps/circles/polls/notes.py",
        "apps/circles/polls/results.py",
        "apps/circles/rules.py",
        "apps/gatherings/cancelling.py",
        "apps/market/accounts/queries.py",
    ],
    "it decides who is admitted, replaced, removed or let in": [
        "appkit/successors.py",
        "apps/circles/membership/access.py",
        "apps/circles/membership/actions.py",
        "apps/circles/membership/deputies.py",
        "apps/circles/membership/removal.py",
        "apps/circles/membership/replacement.py",
        "features/hosting/site/computers.py",
        "features/hosting/standby/successors.py",
    ],
    "it reports each continuation, also those outside the community": [
        "apps/circles/membership/news.py",
        "apps/circles/membership/results.py",
    ],
    "all members must get the same balances, whatever each of them has joined": [
        "apps/market/expenses/roster.py",
    ],
    "the circles of an invitation are not stored yet": ["apps/groups/invitations.py"],
}


def test_other_files_ask_the_community() -> None:
    root = Path(lichen.__file__).parent
    files = (
        file for part in ("appkit", "apps", "features") for file in (root / part).rglob("*.py")
    )
    walking = {
        file.relative_to(root).as_posix() for file in files if WALK.search(file.read_text("utf-8"))
    }
    assert walking == {name for names in REASONS.values() for name in names}
