"""One attempt to pair a device: a code that works once, then the owner's confirmation.

To *pair* a device is to let its browser use the owner's peer. The code has two forms. The short one
is typed, and is void after a few wrong guesses. The long one is in the QR code and cannot be
guessed, so a stranger who keeps guessing cannot prevent pairing. Whoever uses either first only
gets a ``Claim``, and waits: the owner compares its number on both screens.

This module holds only the state. ``application.py`` passes it the codes that devices send.
``server.py`` creates it, drops it at ``until_s``, and checks the number that the owner confirms.
Hosting uses it too, to add a phone to a hosted member's account.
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
"""Maps the letters that look like digits, and that no code has, to those digits."""


class Claim(msgspec.Struct, frozen=True):
    """A device that has used the code, and waits for the owner's confirmation."""

    name: str
    """What the device calls itself."""
    number: str
    """The digits that the device shows, by which the owner knows that it is their own."""
    secret: str
    """The value of the device's cookie, which opens nothing until the owner has confirmed."""
    form: str
    """The random token of the device's form, so that a form that is sent again gets this claim."""


class Pairing:
    """The state of one attempt."""

    __slots__ = ("claim", "code", "guesses", "is_contested", "long_code", "until_s")

    def __init__(self, now_s: float) -> None:
        self.code = "".join(secrets.choice(ALPHABET) for _ in range(CODE_CHARACTERS))
        self.long_code = secrets.token_urlsafe(16)
        self.until_s = now_s + limits.PAIRING_S_MAX
        """When the attempt expires, as a Unix time. The methods here do not check it."""
        self.guesses = 0
        """How many wrong codes were sent, by anybody."""
        self.claim: Claim | None = None
        self.is_contested = False
        """A second device has tried the right code, so the first may be somebody else's."""

    @property
    def is_locked(self) -> bool:
        """Return whether the short code is void, after too many wrong guesses."""
        return self.guesses >= limits.GUESSES_MAX

    def has_code(self, code: str) -> bool:
        """Return whether a text is the code in either form. This does not count as a guess."""
        is_short_code = not self.is_locked and is_same(parse_code(code), self.code)
        return is_short_code or is_same(code, self.long_code)

    def use(self, code: str, name: str, form_token: str, now_s: float) -> Claim | None:
        """Return the claim of a device that has entered a code.

        None means that the code is wrong, or that another form has used it. The first claim stays
        then.
        """
        if not self.has_code(code):
            self.guesses += 1
            return None
        if self.claim is None:
            number = f"{secrets.randbelow(10**NUMBER_DIGITS):0{NUMBER_DIGITS}}"
            self.claim = Claim(name, number, secrets.token_urlsafe(32), form_token)
            # The owner gets the full time again to confirm.
            self.until_s = now_s + limits.PAIRING_S_MAX
        # A missing token proves nothing, even if the first form had none either.
        elif not form_token or not is_same(form_token, self.claim.form):
            self.is_contested = True
            return None
        return self.claim


def parse_code(typed: str) -> str:
    """Return a code or number as it was meant, whatever its case, spacing and script of digits."""
    normal = unicodedata.normalize("NFKC", typed).upper()
    characters = (character for character in normal if character.isalnum())
    # ``decimal`` gives the value of a digit of any script, and its default for a letter.
    in_ascii_digits = (str(unicodedata.decimal(character, character)) for character in characters)
    return "".join(in_ascii_digits).translate(_LOOKALIKES)


def is_same(candidate: str, secret: str) -> bool:
    """Compare two texts in constant time, so that timing reveals nothing of the secret."""
    return hmac.compare_digest(
        candidate.encode("utf-8", "replace"), secret.encode("utf-8", "replace")
    )
