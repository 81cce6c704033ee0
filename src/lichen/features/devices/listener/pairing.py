"""One attempt to pair a device: a code that works once, then the owner's confirmation.

The code has two forms. The short one is typed, and is void after a few wrong guesses. The long one
is in the QR code and cannot be guessed, so a stranger who keeps guessing cannot prevent pairing.
Whoever uses either first only gets to wait: the owner compares a number on both screens.
"""

import hmac
import secrets
import unicodedata

import msgspec

from lichen.web import limits

ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
"""Crockford's base 32, which has no letters that look like digits."""
CODE_CHARACTERS = 8
NUMBER_DIGITS = 4
_LOOKALIKES = str.maketrans("OIL", "011")


class Claim(msgspec.Struct, frozen=True):
    """A device that has used the code. ``secret`` is its cookie, useless until confirmed."""

    name: str
    number: str
    secret: str
    form: str
    """The random token of its form, so that a form that is sent again gets the same answer."""


class Pairing:
    """The state of one attempt."""

    __slots__ = ("claim", "code", "guesses", "is_contested", "long_code", "until_s")

    def __init__(self, now_s: float) -> None:
        self.code = "".join(secrets.choice(ALPHABET) for _ in range(CODE_CHARACTERS))
        self.long_code = secrets.token_urlsafe(16)
        self.until_s = now_s + limits.PAIRING_S_MAX
        self.guesses = 0
        self.claim: Claim | None = None
        self.is_contested = False
        """A second device has tried the right code, so the first may be somebody else's."""

    @property
    def is_locked(self) -> bool:
        """Return whether the short code is void, after too many wrong guesses."""
        return self.guesses >= limits.GUESSES_MAX

    def has_code(self, code: str) -> bool:
        """Return whether a text is the code in either form. This does not count as a guess."""
        is_typed = not self.is_locked and is_same(parse_code(code), self.code)
        return is_typed or is_same(code, self.long_code)

    def use(self, code: str, name: str, form: str, now_s: float) -> Claim | None:
        """Return the claim of a device that entered a code; None if it is wrong or used."""
        if not self.has_code(code):
            self.guesses += 1
            return None
        if self.claim is None:
            number = f"{secrets.randbelow(10**NUMBER_DIGITS):0{NUMBER_DIGITS}}"
            self.claim = Claim(name, number, secrets.token_urlsafe(32), form)
            self.until_s = now_s + limits.PAIRING_S_MAX
        elif not form or not is_same(form, self.claim.form):
            self.is_contested = True
            return None
        return self.claim


def parse_code(typed: str) -> str:
    """Return a code or number as it was meant, whatever its case, spacing and script of digits."""
    signs = (sign for sign in unicodedata.normalize("NFKC", typed).upper() if sign.isalnum())
    return "".join(str(unicodedata.decimal(sign, sign)) for sign in signs).translate(_LOOKALIKES)


def is_same(given: str, secret: str) -> bool:
    """Compare two texts in constant time."""
    return hmac.compare_digest(given.encode("utf-8", "replace"), secret.encode("utf-8", "replace"))
