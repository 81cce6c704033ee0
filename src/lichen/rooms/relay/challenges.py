"""Challenges for signing in to the website with an SSB id. Spec: SSB HTTP Authentication.

The browser that starts a sign-in holds a secret, and the challenge is its hash. So somebody who
sees the challenge, on a screen or in the app, cannot finish the sign-in in another browser.
"""

import hashlib
import secrets
from base64 import b64encode
from time import monotonic

from lichen.feed.message import FeedId
from lichen.feed.rooms import is_challenge, is_signed, sign_in_claim
from lichen.rooms import limits
from lichen.rooms.relay.visitor import Visitor


def challenge_of(secret: str) -> str:
    """Return the challenge that belongs to a browser's secret."""
    return b64encode(hashlib.sha256(secret.encode("utf-8", "replace")).digest()).decode()


class Challenges:
    """The pending sign-ins."""

    def __init__(self, own: FeedId) -> None:
        self._own = own
        self._open: dict[str, tuple[float, FeedId | None]] = {}
        self._used: dict[str, None] = {}

    def begin(self, secret: str) -> str:
        """Return the secret of a browser: the one it has if that is still valid, or a new one."""
        if not self._is_open(challenge_of(secret)):
            secret = secrets.token_hex(32)
            self._open[challenge_of(secret)] = (monotonic() + limits.SIGN_IN_S_MAX, None)
            if len(self._open) > limits.CHALLENGES_MAX:
                del self._open[next(iter(self._open))]
        return secret

    def _is_open(self, challenge: str) -> bool:
        return challenge in self._open and monotonic() < self._open[challenge][0]

    def solve(self, member: FeedId, ours: str, theirs: str, solution: str) -> bool:
        """Record an app's solution if it is valid, and return whether it is.

        ``ours`` is the server's challenge and ``theirs`` the app's. A challenge can be solved only
        once.
        """
        if not self._is_open(ours) or not is_challenge(theirs):
            return False
        ends_at, solver = self._open[ours]
        claim = sign_in_claim(self._own, member, ours, theirs)
        if solver is not None or not is_signed(claim, member, solution):
            return False
        self._open[ours] = (ends_at, member)
        return True

    def finish(self, secret: str) -> FeedId | None:
        """Consume a browser's solved challenge, and return who solved it."""
        challenge = challenge_of(secret)
        if not self._is_open(challenge) or self._open[challenge][1] is None:
            return None
        return self._open.pop(challenge)[1]

    def withdraw(self, member: FeedId) -> None:
        """Forget the solutions of a member that no browser has used yet."""
        self._open = {key: sign_in for key, sign_in in self._open.items() if sign_in[1] != member}

    async def request(self, visitor: Visitor, theirs: str) -> bool:
        """Ask an app to confirm a link that it created, and return whether it has.

        ``theirs`` is the app's challenge in that link. A link works once.
        """
        if not is_challenge(theirs):
            return False
        server_challenge = challenge_of(secrets.token_hex(32))
        answer = await visitor.ask("httpAuth.requestSolution", server_challenge, theirs)
        solution = answer.decode("ascii", "replace").strip('"')  # text, or a JSON string
        claim = sign_in_claim(self._own, visitor.id, server_challenge, theirs)
        if theirs in self._used or not is_signed(claim, visitor.id, solution):
            return False
        self._used[theirs] = None
        if len(self._used) > limits.CHALLENGES_MAX:
            del self._used[next(iter(self._used))]
        return True
