"""Asking friends for their shares, and answering: two texts that travel by any channel.

Somebody has split their secret key into a *set* of *shares*, of which a *threshold* give the key
back, and friends keep one each. Having lost the key, they cannot receive private messages. So their
new Lichen makes a request (``RequestFile.open``), which they send by mail or a messenger. Each
friend, or *helper*, makes an answer (``ShareRequest.answer``). ``RequestFile.add`` keeps it, and
``RequestFile.collected`` tries to combine the key.

A request is a one-off public key, and an answer is a sealed box for it. Neither proves who wrote
it. So the friend compares six words of the request with the person, and the person confirms the
identity that the answers give.

A friend may keep shares of several sets, and sends them all. The structs that are ``Hidden`` show
no fields in logs and tracebacks.
"""

import os
import re
from base64 import b32decode, b32encode
from collections import defaultdict
from collections.abc import Collection
from contextlib import suppress
from hashlib import sha256
from typing import Annotated, Final

import msgspec
from mnemonic import Mnemonic
from nacl.exceptions import CryptoError
from nacl.public import PrivateKey, PublicKey, SealedBox

from lichen.features.recovery.api.shares import KeptShares
from lichen.features.recovery.share_messages import KEEPERS_MAX, open_share
from lichen.features.recovery.shares import SETS_MAX
from lichen.features.recovery.slip39 import combine, set_of
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.identity import Identity
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError, cannot_read, cannot_write
from lichen.node.runtime.home import Home
from lichen.node.runtime.keyring import Keyring
from lichen.store.handover import SHARE_REQUEST_FILE
from lichen.system.files import flush_folder, remove_file, write_file
from lichen.words import N_

ANSWERS_MAX: Final = KEEPERS_MAX + 2
"""The most answers to one request. A set then has at most 924 subsets to try (6 of 12)."""
IMPOSTOR: Final = N_(
    "An impostor would ask in just the same way, even from your friend's account. Call your friend "
    "on a number that you already know, or meet, and have them read the six words to you."
)
MOVED: Final = N_(
    "This person seems to have moved to a new identity. Ask why they want the old one."
)
MIXED: Final = N_("The answers are for different identities. Ask your friends which id is yours.")
_REQUEST = "request"
_ANSWER = "answer"


class _Answer(Hidden, frozen=True):
    """The content of an answer. Anybody who has seen the request can have written it."""

    owner: FeedId
    name: str
    """The public name of ``owner``, whose key is sought."""
    helper: str
    """The name of the friend who answers."""
    shares: Annotated[list[str], msgspec.Meta(min_length=1, max_length=SETS_MAX)]
    """Shares in clear, of the owner's newest sets."""


class _Saved(Hidden, frozen=True):
    """The content of the request file: the secret half of the one-off key, and the answers."""

    secret: Annotated[bytes, msgspec.Meta(min_length=32, max_length=32)]
    answers: list[_Answer]


class Helper(msgspec.Struct, frozen=True):
    """One answer, as it is listed for the person who asked."""

    number: int
    """The answer's position among all answers, from 1."""
    name: str
    """The name of its sender, which is untrusted."""
    fault: str
    """A phrase that says what is wrong with it; "" if nothing is known to be."""


class Collected(Hidden, frozen=True):
    """The answers for one id, judged by the set that gives the key or lacks the fewest shares."""

    owner: FeedId
    name: str
    helpers: list[Helper]
    count: int
    """How many different shares of that set have arrived."""
    threshold: int
    identity: Identity | None
    """The recovered key; None if the shares are too few or do not fit together."""

    def describe(self) -> str:
        """Return a phrase that says what is missing."""
        if self.identity is not None:
            return N_("These answers are enough.")
        if self.count >= self.threshold:
            return N_("At least one of these answers is wrong. Ask another friend.")
        return N_(
            "Answers so far: {count}, {needed} needed.", count=self.count, needed=self.threshold
        )


def _encode(kind: str, data: bytes) -> str:
    """Write bytes in base32, in which neither case nor punctuation nor white space matters.

    Four bytes of checksum follow the data. The "1" in the start and end marks is not in base32, so
    ``_decode`` cannot mistake data for a mark.
    """
    letters = b32encode(data + sha256(data).digest()[:4]).decode().rstrip("=").lower()
    return " ".join([f"LICHEN-{kind.upper()}-1", *re.findall(".{1,8}", letters), "END-1"])


def _decode(kind: str, pasted: str) -> bytes:
    """Return the bytes of the one text of this kind in a pasted message. Raises ApiError."""
    bare = re.sub("[^a-z0-9]", "", pasted.lower())
    payloads = set()
    for letters in re.findall(f"lichen{kind}1([a-z2-7]+)end1", bare):
        with suppress(ValueError):
            data = b32decode(letters + "=" * (-len(letters) % 8), casefold=True)
            if data[-4:] == sha256(data[:-4]).digest()[:4]:
                payloads.add(data[:-4])
    if len(payloads) > 1:
        raise ApiError("usage", N_("The text has several codes. Paste one at a time."))
    if not payloads:
        start = f"LICHEN-{kind.upper()}-1"
        hint = N_("Copy everything from {start} to {end}.", start=start, end="END-1")
        raise ApiError("usage", N_("The code is missing, cut off or changed."), hint)
    return payloads.pop()


class ShareRequest(msgspec.Struct, frozen=True):
    """The public half of a one-off key."""

    key: bytes

    @classmethod
    def parse(cls, pasted: str) -> ShareRequest:
        """Find a request in a pasted message. Raises ApiError."""
        request = cls(_decode(_REQUEST, pasted))
        try:
            request.seal(b"")
        except CryptoError as error:  # a wrong size, or a weak key
            raise ApiError("usage", N_("The code is missing, cut off or changed.")) from error
        return request

    @property
    def text(self) -> str:
        """The text to send."""
        return _encode(_REQUEST, self.key)

    @property
    def words(self) -> list[str]:
        """The six words that the friend compares with the person: 66 bits of the request's hash.

        An impostor's request has other words.
        """
        return Mnemonic("english").to_mnemonic(sha256(self.text.encode()).digest()).split()[:6]

    def seal(self, plain: bytes) -> bytes:
        """Encrypt for the maker of the request."""
        return SealedBox(PublicKey(self.key)).encrypt(plain)

    def answer(self, keyring: Keyring, kept: KeptShares, helper: str) -> str:
        """Return the text that gives the kept shares to whoever asked. Raises ApiError.

        ``helper`` is the name of the friend who answers. Shares that cannot be opened are left out.
        """
        opened = (open_share(keyring, kept.owner, box) for box in kept.boxes)
        if not (shares := [share for share in opened if share and set_of(share)]):
            raise ApiError("wrong-key", N_("This share is damaged, or belongs to somebody else."))
        answer = _Answer(kept.owner, kept.name, helper, shares)
        return _encode(_ANSWER, self.seal(msgspec.json.encode(answer)))


class RequestFile:
    """The request of a data folder, with the answers so far. Its methods block.

    With enough answers, it is as secret as the key. It is a file of its own, so that no backup has
    it. A change of identity deletes it.
    """

    def __init__(self, home: Home) -> None:
        """Read the file. Raises ApiError."""
        self._path = home.directory / SHARE_REQUEST_FILE
        self._saved: _Saved | None = None
        try:
            with suppress(FileNotFoundError, ValueError):  # a damaged one is made again
                self._saved = msgspec.json.decode(self._path.read_bytes(), type=_Saved)
        except OSError as error:
            raise cannot_read(self._path, error) from error

    @property
    def request(self) -> ShareRequest | None:
        """The request, if one is open."""
        return (
            ShareRequest(bytes(PrivateKey(self._saved.secret).public_key)) if self._saved else None
        )

    def open(self) -> ShareRequest:
        """Make a request unless one is open, and return it. Raises ApiError."""
        if self._saved is None:
            self._save(_Saved(os.urandom(32), []))
        assert self.request is not None, "it was saved"
        return self.request

    def erase(self) -> None:
        """Delete the one-off key and the answers. Raises ApiError."""
        self._save(None)

    def add(self, pasted: str) -> None:
        """Keep the answer in a pasted message. Raises ApiError."""
        if (saved := self._saved) is None:
            raise ApiError("not-found", N_("No request is open."))
        answer = _open_answer(saved.secret, _decode(_ANSWER, pasted))
        for number, earlier in enumerate(saved.answers, 1):
            if earlier.owner == answer.owner and set(answer.shares) <= set(earlier.shares):
                raise ApiError(
                    "unchanged", N_("This is the same as answer {number}.", number=number)
                )
        if len(saved.answers) >= ANSWERS_MAX:
            raise ApiError("limit", N_("There are too many answers. Make a new request."))
        self._save(_Saved(saved.secret, [*saved.answers, answer]))

    def collected(self) -> list[Collected]:
        """Combine the answers, separately for each id that they name."""
        by_owner: dict[FeedId, dict[int, _Answer]] = defaultdict(dict)
        for number, answer in enumerate(self._saved.answers if self._saved else (), 1):
            by_owner[answer.owner][number] = answer
        return [_collect(owner, answers) for owner, answers in by_owner.items()]

    def _save(self, saved: _Saved | None) -> None:
        """Write the file, or delete it for None. Raises ApiError."""
        try:
            if saved is None:
                # An interrupted ``write_file`` can leave this temporary file, with the same
                # secrets.
                remove_file(self._path.with_suffix(".new"))
                remove_file(self._path)
                flush_folder(self._path.parent)
            else:
                write_file(self._path, msgspec.json.encode(saved))
        except OSError as error:
            raise cannot_write(self._path, error) from error
        self._saved = saved


def _open_answer(secret: bytes, box: bytes) -> _Answer:
    try:
        plain = SealedBox(PrivateKey(secret)).decrypt(box)
    except CryptoError:
        message = N_("This answers another request. Send your friend the current one.")
        raise ApiError("wrong-key", message) from None
    with suppress(ValueError, RecursionError):
        answer = msgspec.json.decode(plain, type=_Answer)
        if is_feed_id(answer.owner) and all(map(set_of, answer.shares)):
            return answer
    raise ApiError("wrong-key", N_("This share is damaged, or belongs to somebody else."))


def _collect(owner: FeedId, answers: dict[int, _Answer]) -> Collected:
    """Try to combine the key of ``owner`` from the answers that name it, which are by number."""
    # For each set, by its threshold and identifier: the shares by the number of their answer. A
    # friend has one share of a set, so an answer counts once, and none can bring a whole set.
    sets: dict[tuple[int, int], dict[int, str]] = defaultdict(dict)
    for number, answer in answers.items():
        for share in answer.shares:
            if (set_key := set_of(share)) and share not in sets[set_key].values():
                sets[set_key][number] = share

    def judged_by(
        set_key: tuple[int, int],
        identity: Identity | None = None,
        wrong_shares: Collection[str] = (),
    ) -> Collected:
        threshold, _ = set_key
        shares = sets[set_key]
        problems = dict.fromkeys(answers.keys() - shares, N_("From another set of shares"))
        problems |= {
            number: N_("Wrong answer") for number, share in shares.items() if share in wrong_shares
        }
        helpers = [
            Helper(number, answer.helper, problems.get(number, ""))
            for number, answer in answers.items()
        ]
        return Collected(
            owner=owner,
            name=next(iter(answers.values())).name,
            helpers=helpers,
            count=len(shares),
            threshold=threshold,
            identity=identity,
        )

    def distance(set_key: tuple[int, int]) -> tuple[int, int]:
        """Rank first the set that lacks the fewest shares, and among those the largest."""
        threshold, _ = set_key
        count = len(sets[set_key])
        return threshold - count, -count

    for set_key, shares in sets.items():
        threshold, _ = set_key
        if combined := combine(shares.values(), threshold, owner):
            identity, wrong_shares = combined
            return judged_by(set_key, identity, wrong_shares)
    return judged_by(min(sets, key=distance))
