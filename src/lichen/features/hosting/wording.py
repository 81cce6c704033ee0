"""The texts that a host's pages and commands share, and what its members are told of a refusal.

A host keeps its members' keys and runs their peers. In the texts, *words* are a key's recovery
words, and a *poster* is a printed link for joining a circle, whose *steward* admits and removes
people. The *question* pauses all signing until the host's owner answers it (``hold.py``). It is
``elsewhere`` (was this host also set up on another computer?) or ``removals`` (was anybody removed
after the restored backup?), and ``is_affirmed`` means that the answer was yes.

``N_`` marks a text that is translated later, where it is shown. Functions that need a reader's
language or time format at once take a ``Words``, and return finished text.
"""

from lichen.features.hosting import funnel
from lichen.features.hosting.api import HostQuestion, MemberLink, MemberRow, Question
from lichen.node.errors import ApiError
from lichen.node.signing.rules import Reason
from lichen.people.namesakes import marked_name
from lichen.words import N_, Phrase, Words

KEYS = N_("You keep their keys, so your recovery words and shares open every member's backup.")
WIFI_TERMS = N_(
    "This computer will keep your neighbours' keys, so you could read and write as them. They can "
    "use Lichen only while it is on, and while they are on this Wi-Fi."
)
NEW_ADDRESS = N_(
    "The former address stays open until you close it, so that posters and phones come along."
)
OTHER_WIFI = N_(
    "This is not the Wi-Fi on which you host. If you host here instead, posters and phones there "
    "stop working."
)
TRUST_OFFER = N_(
    "Lichen cannot identify this Wi-Fi's router, so it has to ask you after every restart. It can "
    "recognise the Wi-Fi by these network settings instead:"
)
TRUST_RISK = N_(
    "Other networks, such as a café's, can have the same settings. Your site may then open there "
    "without asking. Strangers could reach its sign-in page and see your name."
)
LOST_ADDRESS = N_("Posters with the address before this one no longer work.")
NO_BACKUP = N_("No backup is on another disk. If this one fails, your members' keys are lost.")
CLOSING = N_(
    "Posters that lead to this address stop working. Phones that know only this address need a "
    "sign-in link."
)
AFTER_A_LOSS = N_(
    "If their old host's computer is lost, let them join anew by the poster instead, unless its "
    "disk is known to be destroyed. If it came back, their messages would split for good."
)
WAYS = {
    "funnel": (
        N_("A name from Tailscale"),
        N_("You need a Tailscale account and a quarter of an hour. Your router stays as it is."),
        N_("You trust that company, which controls the name and could pose as this computer."),
    ),
    "room": (
        N_("A name from a room"),
        N_("You need an invite from somebody who runs a Lichen room. Your router stays as it is."),
        N_("You trust the room's operator, who could pose as this computer."),
    ),
    "domain": (
        N_("A domain"),
        N_(
            "You need a name that leads to your home, your own or one from dynamic DNS, and a "
            "router that forwards port 443 to this computer."
        ),
        N_("You trust whoever manages the name: they could pose as this computer."),
    ),
    "proxy": (
        N_("A proxy or tunnel"),
        N_(
            "You need a program on this computer that provides HTTPS under a lasting name, such as "
            "nginx or Caddy."
        ),
        N_("You trust that program, and the company that gives you the name."),
    ),
}
"""The ways to get a public address, each with its title, what it needs and whom it trusts.

The first two need no settings in the router.
"""
FUNNEL_UNTRIED = N_(
    "This uses Tailscale Funnel. The steps follow its manual. We have not tried the real service."
)
FUNNEL_STEPS = (
    (N_("Install Tailscale on this computer, from tailscale.com/download, and sign in."), ""),
    (
        N_(
            "In a terminal, give this computer a name for your street. The name will be public. "
            "On Linux, put sudo before each command."
        ),
        "tailscale set --hostname=mill-lane",
    ),
    (
        N_(
            "Turn Funnel on. The first time, approve it at the link that the command prints, and "
            "repeat the command. Whatever else you share with “tailscale serve” becomes public too."
        ),
        f"tailscale funnel --bg {funnel.PORT}",
    ),
    (
        N_(
            "On Tailscale's website, open Machines, and choose “Disable key expiry” for this "
            "computer. Otherwise the address stops working after 180 days."
        ),
        "",
    ),
)
"""The steps for setting up Tailscale Funnel, each with its command or ""."""
FUNNEL_NAME = N_("The address that the command has printed")
"""The label of the field for the resulting address."""
STATES = {
    "asking": N_("Waits for the steward"),
    "refused": N_("Not admitted"),
    "active": N_("Hosted"),
    "unconfirmed": N_("Has to confirm"),
    "stopped": N_("Stopped"),
    "leaving": N_("Leaving this host"),
    "left": N_("Left this host"),
    "removed": N_("Removed"),
}
"""The label for each ``MemberRow.state``."""
_CAUSES = {
    "marked": N_("Somebody has restored a backup from this computer's backup disk."),
    "missing": N_("This computer was away for more than a day, and its backup disk is not there."),
    "back": N_(
        "This computer was away for more than a day. Its backup disk is back and shows no restore, "
        "but one from a copy would not show there."
    ),
    "other": N_(
        "This computer was away for more than a day, and the backup stick or disk that is "
        "connected is not the one that you chose."
    ),
    "long": N_("This computer was away for more than a week, or its clock is wrong."),
}
"""Why ``elsewhere`` is asked, for each ``HostQuestion.cause``."""
LACKS_MINUTES = N_("The newest changes in your circles have not arrived yet.")
_TRY_AGAIN = N_("Try again in a moment.")
MEMBER_REFUSALS = {
    Reason.MOVING_OUT: (N_("You are leaving this host, so nothing more is sent from here."), ""),
    Reason.UNCONFIRMED: (N_("Nothing is sent until you have checked your newest message."), ""),
    Reason.LEFT_ALONE: (N_("Nothing is sent until you have answered one question."), ""),
    Reason.LACKS_MINUTES: (LACKS_MINUTES, _TRY_AGAIN),
    Reason.CIRCLE_CHANGED: (N_("One of your circles has just changed."), _TRY_AGAIN),
}
"""The message and hint for each reason against a member's signing that does not name the host."""


def question_title(question: HostQuestion) -> str:
    """Return the open question as a heading, or after a yes what follows from that."""
    if question.question == "elsewhere":
        if question.is_affirmed:
            return N_("Nothing is sent from here")
        return N_("Has this Lichen been set up elsewhere?")
    if question.is_affirmed:
        return N_("Repeat the removal")
    return N_("Was anybody removed from a circle lately?")


def question_sentences(question: HostQuestion, words: Words) -> list[str]:
    """Return the paragraphs below ``question_title``."""
    if question.question == "elsewhere":
        risk = N_(
            "If two computers write for you and your members, everybody's messages split into two "
            "versions for good."
        )
        advice = N_(
            "Go on with the other computer, and give your members sign-in links from there. Here "
            "they can still read and fetch their words. No backups are made."
        )
        opening = advice if question.is_affirmed else _CAUSES.get(question.cause, "")
        return [words.translate(paragraph) for paragraph in (opening, risk) if paragraph]
    if question.is_affirmed:
        return [
            words.gettext(
                "First let every neighbour's computer connect, even the removed person's. If one "
                "has the removal, repeating it would split the steward's messages for good."
            ),
            words.gettext(
                "If they are still listed then, the steward removes them again, for good if it was "
                "for good before. Everybody waits until you say that they are off this list."
            ),
        ]
    reach = words.gettext("It is not known up to which moment the restore reaches.")
    if question.reaches_at is not None:
        text = words.gettext("The restore reaches up to this moment: {time}.")
        reach = text.format(time=words.moment(question.reaches_at))
    risk = N_(
        "Whoever was removed later is a member again here, and could read what is written next. "
        "These are the members now."
    )
    return [reach, words.translate(risk)]


def members_wait(question: Question | None, host: str, *, is_affirmed: bool) -> ApiError:
    """Return what members are told while the question of their host, named ``host``, is open."""
    hint = N_("Please tell {host}.", host=host)
    if question == "elsewhere" and is_affirmed:
        message = N_(
            "{host} has moved to another computer, so nothing is sent from here.", host=host
        )
        hint = N_("Ask {host} for a sign-in link.", host=host)
    elif question == "elsewhere":
        message = N_(
            "Nothing is sent until {host} has answered a question on their computer.",
            host=host,
        )
    elif is_affirmed:
        message = N_(
            "{host}'s computer was restored from a backup. Nothing is sent until the list of "
            "members is corrected.",
            host=host,
        )
    else:
        message = N_(
            "{host}'s computer was restored from a backup. {host} has to confirm first, and until "
            "then nothing is sent.",
            host=host,
        )
    return ApiError("refused", message, hint)


def steward_repeats(host: str) -> ApiError:
    """Return what a hosted steward is told while a removal is to be repeated."""
    message = N_("{host}'s computer was restored from a backup that lacks a removal.", host=host)
    hint = N_(
        "As the steward, remove that person again, and tell {host}. Until then nothing else is "
        "sent.",
        host=host,
    )
    return ApiError("refused", message, hint)


def words_state(member: MemberRow) -> str:
    """Return the label that says whether a member has saved their recovery words."""
    return N_("Words saved") if member.has_words else N_("Words not saved")


def called(member: MemberRow | MemberLink, words: Words | None = None) -> str:
    """Return a member's name with their house number and short id, which tell namesakes apart."""
    return marked_name(member.name, member.place, member.feed, words)


def removal_warning(member: MemberRow) -> str:
    """Return what stopping a member's peer for good does, for the host to confirm."""
    if member.is_steward:
        return N_(
            "{name} is the steward, and could admit nobody until they have moved elsewhere. "
            "Ask them to hand the circle over first.",
            name=called(member),
        )
    return N_(
        "{name} can then no longer read or write here, but stays in the circle, and can fetch "
        "words and backup.",
        name=called(member),
    )


def nothing_to_confirm() -> ApiError:
    """Return the refusal to confirm or decline a deleting that nobody has asked for."""
    return ApiError("refused", N_("This person has not asked to delete their messages."))


def deleting_question(member: MemberRow) -> str:
    """Return what the host has to check before a member's posts are deleted.

    Raises ApiError if the member has not asked for that.
    """
    if not member.asks_to_delete:
        raise nothing_to_confirm()
    return N_(
        "{name} wants to move away and delete their messages, which cannot be undone. Somebody "
        "else on the Wi-Fi could have asked this, so first ask them in person.",
        name=called(member),
    )


def deletion_warning(member: MemberRow) -> str:
    """Return what deleting a member's folder does, and what it leaves behind."""
    if not member.circles:
        return _what_is_lost(member)
    still_in = N_(
        "{name} is still in {circles}, and deleting does not change that: their profile, offers, "
        "shifts and messages stay. If they have moved away, ask the steward to remove them.",
        name=member.name,
        circles=", ".join(member.circles),
    )
    return Phrase("{first} {second}", {"first": still_in, "second": _what_is_lost(member)})


def _what_is_lost(member: MemberRow) -> str:
    """Return what a person loses if the host deletes their key."""
    if member.state in ("asking", "refused"):
        return N_(
            "{name} would have to ask again. The steward should decline the old request.",
            name=called(member),
        )
    if member.has_words:
        return N_("{name} can then no longer fetch words or backup.", name=called(member))
    return N_(
        "{name} may not have saved the words, and would then lose this identity for good.",
        name=called(member),
    )


def link_advice(link: MemberLink, words: Words) -> str:
    """Return what to do with a link."""
    text = words.gettext("Give this link only to {name}. It works once, until {time}.")
    return text.format(name=called(link, words), time=words.moment(link.expires_at))


def end_notice(ends_s: float, words: Words) -> str:
    """Return when hosting ends."""
    text = words.gettext(
        "End of hosting: {time}. The site stays open until all members' data is deleted."
    )
    return text.format(time=words.moment(ends_s))
