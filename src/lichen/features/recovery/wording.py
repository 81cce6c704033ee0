"""Texts that pages and commands share: computers not heard from, backups, and Termux.

Termux is the Android app in which Lichen runs on a phone. The results are phrases: English texts
that are translated when they are shown.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

from lichen.people.namesakes import short_id
from lichen.store.maintenance.choice import is_in_future
from lichen.system import features
from lichen.text.lines import clean_line
from lichen.words import N_, Phrase

if TYPE_CHECKING:
    from lichen.features.recovery.api.comeback import Unheard

NAME_CHARACTERS_MAX = 40


def key_loss_warnings() -> list[str]:
    """Return what to say beside the recovery words if the system can delete the key unasked."""
    if not features.RUNS_IN_TERMUX:
        return []
    return [N_("Uninstalling Termux, or clearing its storage, deletes your key from this phone.")]


def same_disk_warning() -> str:
    """Return the warning about a backup folder that is on the disk of the data folder."""
    if features.RUNS_IN_TERMUX:  # there is no other disk to choose
        return N_("This folder would be lost with the phone. Copy it elsewhere from time to time.")
    return N_("This folder is on the same disk as your data, and would be lost with it.")


def last_backup(time_s: float, now_s: float, moment: Callable[[float], str]) -> str:
    """Return the phrase that says when the last automatic backup was made.

    ``moment`` formats a Unix time.
    """
    if is_in_future(time_s, now_s):
        return N_(
            "Last automatic backup: {time}. That is in the future, so the computer's clock is or "
            "was wrong.",
            time=moment(time_s),
        )
    return N_("Last automatic backup: {time}.", time=moment(time_s))


UNKNOWN_NEWCOMER = N_(
    "Did you admit somebody who is missing from your circle here? Then first choose “Visible” in "
    "Settings, Privacy, and wait for their computer on the same Wi-Fi."
)


def unheard_phrases(unheard: "Unheard") -> list[str]:
    """Return the warning that other computers may have own messages that are missing here.

    It is shown after a restore, when publishing without those messages would fork the own feed. The
    owner may not know of them, since a peer signs some messages by itself, as *duties*. The result
    is empty if there is nothing to warn of.
    """
    about_newcomers: list[str] = [UNKNOWN_NEWCOMER] if unheard.may_have_admitted else []
    # Even with no computer to name, duties are a risk while nobody has confirmed the own feed.
    has_unconfirmed_duties = unheard.has_duties and unheard.is_alone
    if not (unheard.computers or has_unconfirmed_duties):
        return about_newcomers
    if unheard.has_duties:
        lines: list[str] = [
            N_("Lichen may have published more for you, without showing it."),
            N_("It does that for some tasks, such as admitting people or closing a question."),
        ]
    else:
        lines = [
            N_(
                "If you have lately invited somebody or taken on a role, Lichen may have "
                "published more for you."
            )
        ]
    names = {feed: _with_id(feed, name) for feed, name in unheard.computers.items()}
    if awaited := [name for feed, name in names.items() if feed not in unheard.once_hosted]:
        lines += [
            N_("These people's computers may have such messages, and have not been heard from:"),
            Phrase("  {names}", {"names": ", ".join(awaited)}),
            N_("If you can, wait until they have been on and connected."),
        ]
    lines += [_once_hosted(names[feed]) for feed in unheard.once_hosted]
    return lines + about_newcomers


def _with_id(feed: str, name: str) -> str:
    """Return an untrusted name, cleaned and with the short id; without a name, the short id."""
    clean = clean_line(name, NAME_CHARACTERS_MAX)
    return f"{clean} ({short_id(feed)})" if clean else short_id(feed)


def _once_hosted(name: str) -> str:
    """Return the advice about a member whom this computer hosted, but has no account for."""
    return N_(
        "{name} was hosted on this computer, but their account is not here. If they have moved "
        "out, wait for their computer. Otherwise the host can bring them back from a backup "
        "(lichen host restore FOLDER), or they must join again.",
        name=name,
    )
