"""Why a peer that runs on a phone, under Android, does not host other people's peers."""

from lichen.node.errors import ApiError
from lichen.system import features
from lichen.words import N_


def phone_refusal() -> ApiError | None:
    """Return the reason if this peer runs on a phone, and None on a computer.

    The error is returned so that ``problems.py`` can report it, after a host's backup was restored
    on a phone.
    """
    if features.KEEPS_RUNNING:
        return None
    return ApiError(
        "refused",
        N_("A phone cannot host: Android may stop Lichen at any time, which cuts members off."),
        N_("Host on a computer with Linux or macOS."),
    )


def refuse_on_phone() -> None:
    """Raise ApiError on a phone. Call it before asking anything that only a host has to answer."""
    if refusal := phone_refusal():
        raise refusal
