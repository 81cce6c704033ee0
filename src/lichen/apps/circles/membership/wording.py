"""The sentences about a circle's members and minutes, which pages and commands share.

Results carry codes instead of texts: a ``Note`` is a code with the people whom it concerns, and a
row of the *minutes*, the steward's record, has an event. The tables here give the sentence for
each, and ``Wording`` in ``circles/wording.py`` looks them up. ``N_`` only marks a text and keeps
its arguments, so that the caller can translate it into the reader's language.
"""

from collections.abc import Iterable
from functools import reduce

from lichen.appkit.forks import unreached_words
from lichen.words import N_, Phrase

ROLES = {
    "steward": N_("You are the steward."),
    "member": N_("You are a member."),
    "applicant": N_("You have asked to join."),
    "listed": N_("The steward lists you as a member, but you have not joined."),
    "outsider": N_("You are not a member."),
}
"""The sentence for each result of ``results.role_of``."""
UNDONE = N_(
    "This continuation was undone, because the deputy was removed for good. "
    "Everything goes on in the old circle."
)
EXCLUDED = N_("You were removed from this circle for good.")
HIDING = N_("Members see that you hid it, and can still open it. You can undo this.")
"""What a steward is told before hiding a message."""
CONTINUING = (
    N_(
        "If the steward is gone, become the steward of a new circle with the same name, rules and "
        "readers. The members follow without having to act, and open questions are asked again."
    ),
    N_(
        "Everybody has to answer again. Pledges, tasks and the account stay with the old circle. "
        "This cannot be undone."
    ),
)
"""What a deputy confirms before continuing the circle as a new one."""
ASKED_AGAIN = N_("This question was asked again in the new circle.")
CLOSED_BEFORE = N_("This question already has a result in the old circle.")
STREET_REFUSALS = {
    "asked-again": ASKED_AGAIN,
    "closed-before": CLOSED_BEFORE,
    "undone": UNDONE,
    "seat-left": N_("You are no longer in the circle whose seat you hold, so you cannot answer."),
}
"""Why somebody cannot answer a question, after what has happened in another circle.

That is the circle which theirs continues, one that continues it, or the one that they represent.
"""


def circle_notes(names: str) -> dict[str, Phrase]:
    """Return the sentence for each code of a note. ``names`` is the text that names its people."""
    return {
        "blocked": N_("You block {people}, so their answers do not arrive here.", people=names),
        "blocks-you": N_(
            "You are blocked by {people}, whose answers cannot reach you. Only they can end the "
            "block.",
            people=names,
        ),
        "own-host-blocked": N_(
            "There is a public block between your host and {people}, so their answers may not "
            "arrive here.",
            people=names,
        ),
        "their-host-blocked": N_(
            "Answers from {people} may not arrive here, because of a public block between their "
            "host and your Lichen.",
            people=names,
        ),
        "steward-blocks": N_(
            "The steward blocks {people} in public, which cuts them off from the circle.",
            people=names,
        ),
        "heir-blocks": N_(
            "This member blocks {people} in public. Handing over would cut those who are blocked "
            "off from the circle.",
            people=names,
        ),
        "steward-blocks-you": N_(
            "The steward blocks you in public, so their new notices, questions and results do not "
            "arrive here. Only they can end the block."
        ),
        "you-block-steward": N_(
            "You block the steward, {people}, in public, so your requests and answers cannot reach "
            "them. Unblock them, or block them privately instead.",
            people=names,
        ),
        "paused": N_(
            "New answers from {people} are not fetched: a size limit is reached.", people=names
        ),
        "forked": N_(
            "The messages of {people} have split in two. New ones no longer arrive here, and "
            "others may see a different result.",
            people=names,
        ),
        "unreached": unreached_words(names),
        **_removal_notes(names),
        "hand-on": N_(
            "You have left, but are the steward. Hand the circle to a member, or join again."
        ),
        "old-heir": N_(
            "{people} may have to update Lichen to see who asks by poster.", people=names
        ),
        "left": N_(
            "No longer in the circle: {people}. The minutes will record that later.", people=names
        ),
        "counted-former": N_("Counted, but no longer in the circle: {people}", people=names),
        "counted-replaced": N_(
            "Counted, but pledged with an old identity, and so can no longer be changed. Ask "
            "whether it still holds: {people}",
            people=names,
        ),
        "asker-gone": N_("The person who asked is no longer a member, or has a new identity."),
        "overdue-answer": N_(
            "{people} answered a question whose deadline has passed. That answer counts only if "
            "the question is closed before the removal.",
            people=names,
        ),
        "signed-up": N_(
            "Still signed up for a shift or a slot, which would become free: {people}", people=names
        ),
        "steward-left": N_("The steward, {people}, has left without handing over.", people=names),
        "steward-moved": N_("The steward, {people}, has moved to a new identity.", people=names),
        "deputy-continues": N_("The deputy, {people}, can continue the circle.", people=names),
        "member-continues": N_("Any member can continue the circle."),
        "ask-seat": N_(
            "To pass questions down, ask for this circle's seat in the wider circle. "
            "Any member there can send you a link to it."
        ),
        "undo": N_(
            "Removing {people} for good undoes their continuation of this circle, and any later "
            "one. Everybody who was admitted there loses their messages and votes. Answers and "
            "shifts return to what they were before.",
            people=names,
        ),
        "undo-left": N_("You have left, so you would then have to hand the circle over."),
        "undone": UNDONE,
        "rejoin": N_("You are not a member of the old circle. To take part, ask to join it."),
        "seat-reclaimed": N_(
            "Somebody asks for the seat of {people}, and says that the continuation of their "
            "circle was undone. That cannot be checked from here, so ask before you admit them.",
            people=names,
        ),
        "seat-claimed": N_(
            "Somebody asks for the seat of {people}, and says that their circle has been "
            "continued. That cannot be checked from here, so ask before you admit them.",
            people=names,
        ),
        "seat-moves": N_("Admitting {people} moves the seat of their old circle.", people=names),
        "seat-returns": N_("Admitting {people} moves the seat back to their circle.", people=names),
        "seat-keeps": N_("When the seat moves, {people} stays a delegate.", people=names),
        "seat-drops": N_(
            "Moving the seat removes {people} from this circle. A seat has at most two delegates, "
            "who must belong to the circle that holds it.",
            people=names,
        ),
        "seat-drops-votes": N_(
            "Once the seat has moved, open questions lose the answers of {people}.", people=names
        ),
        "delegate-above": N_(
            "Removal here does not end the seat that {people} has in the wider circle.",
            people=names,
        ),
        "ask-above": N_(
            "Ask {people}, the steward of the wider circle, to remove that delegate from it.",
            people=names,
        ),
        "maybe-delegate": N_(
            "If {people} is a delegate in the wider circle, ask its steward to remove them there.",
            people=names,
        ),
        "closed-before": CLOSED_BEFORE,
        "had-slots": N_("Signed up earlier, and has not confirmed it yet: {people}", people=names),
        "reported": N_(
            "An open question loses the totals that {people} reported, unless another delegate "
            "reports them before it closes.",
            people=names,
        ),
        "old-copy": N_(
            "This question was passed down to the old circle. Answers given there count only if "
            "{people} closes it while the old circle has the seat.",
            people=names,
        ),
        "two-copies": N_(
            "This question was passed down to both the old circle and the new one. If you have "
            "answered in the old one, withdraw that answer. You can answer in the new one once "
            "the withdrawal has reached {people}.",
            people=names,
        ),
    }


def _removal_notes(names: str) -> dict[str, Phrase]:
    """Return the sentences about removal for good, which gives a private circle a new key."""
    return {
        "public": N_("Nobody can be shut out of a public circle."),
        "shared-group": N_("Nobody can be shut out: this circle shares its chat with others."),
        "continued": N_("Nobody can be shut out: a continued circle cannot get a new key."),
        "bystanders": N_(
            "A new key would also shut out readers who were never in this circle: {people}",
            people=names,
        ),
        "still-reads": N_(
            "Until the key has changed, {people} can still read along.", people=names
        ),
        "host-reads": N_(
            "Removal does not shut out {people}: as a host, they can read and write through "
            "members whose keys they have.",
            people=names,
        ),
        "awaited": N_("The new key waits for {people} to update Lichen and sync.", people=names),
        "key-due": N_("The new key waits for {people} to sync.", people=names),
        "not-switched": N_(
            "The new key may not have reached {people} yet. "
            "Until it does, removed people can read what they write.",
            people=names,
        ),
        "others-ahead": N_(
            "You may be missing a new key, so wait before you write. "
            "To get it, connect to {people}.",
            people=names,
        ),
        "must-update": N_("{people} can be admitted after updating Lichen.", people=names),
        "lacks-key": N_("You cannot see what is new here: the circle has a new key for members."),
        "excluded": EXCLUDED,
    }


def event_sentences(people: str, name: str, text: str, rule: str) -> dict[str, Phrase]:
    """Return the sentence for each event in the minutes.

    ``people`` names those whom the row concerns, and ``text`` is the row's own text. ``name`` is
    that text as the name of another circle, with a stand-in if it is unknown. ``rule`` describes
    what a proposal needs to pass.
    """
    return {
        "founded": N_("{people} founded the circle.", people=people),
        "admitted": N_("Admitted: {people}", people=people),
        "left": N_("Left: {people}", people=people),
        "removed": N_("Removed: {people}", people=people),
        "excluded": N_("Removed for good: {people}", people=people),
        "old-excluded": N_("The old identity of {people} was removed for good.", people=people),
        "key": N_("The circle got a new key."),
        "declined": N_("Not admitted: {people}", people=people),
        "steward": N_("{people} became the steward.", people=people),
        "name": N_("The circle is called “{name}”.", name=text),
        "rule": N_("A proposal passes if: {rule}", rule=rule),
        "seated": N_("Delegate of {name}: {people}", name=name, people=people),
        "unseated": N_("No longer a delegate: {people}", people=people),
        "parent": N_("The circle is part of {name}.", name=name)
        if text
        else N_("The circle is part of a wider circle."),
        "no-parent": N_("The circle is no longer part of another."),
        "deputy": N_("{people} became the deputy.", people=people),
        "no-deputy": N_("The circle has no deputy."),
        "pinned": N_("A notice was pinned."),
        "unpinned": N_("The notice was unpinned."),
        "hid": N_("A message was hidden."),
        "unhid": N_("A hidden message is shown again."),
        "poster": N_("A new poster was made."),
        "no-poster": N_("The poster was revoked."),
        "closed": N_("A question was closed that is not here."),
    }


def replaced_sentence(new: str, old: str) -> Phrase:
    """Return the sentence for a new identity in place of an old one, given the names of both."""
    if new == old:
        return N_("{name} has a new identity, in place of their old one.", name=new)
    return N_("{new} was admitted in place of {old}.", new=new, old=old)


def sign_in_offer(name: str, host: str) -> Phrase:
    """Return the advice to try a sign-in link before replacing somebody whose host still runs.

    The host's computer has the person's key, so a new phone can go on with the same identity.
    """
    return N_(
        "{name} is hosted by {host}, whose computer still runs. A sign-in link brings back "
        "everything, private chats too, and lets them sign a lost phone out.",
        name=name,
        host=host,
    )


REPLACING = N_(
    "The new identity takes the old one's place, with any seat or office, and can read everything "
    "ever written here. Private chats do not come along. Offers have to be made again, and a "
    "running loan is ended by the other person. All members see this in the minutes."
)
"""What a steward is told before admitting a new identity in place of an old one."""
MAY_BE_STOLEN = N_("Could somebody else have the old phone or key?")
"""The question that decides whether the old identity is also removed for good."""
STILL_READS = N_("If somebody else has the old phone or key, they can go on reading here.")
"""Said instead of that question if the circle cannot remove anybody for good."""


def replacement_cautions(*, was_removed: bool, leaves_balance: bool) -> list[Phrase]:
    """Return warnings about the effects of a replacement that a steward may not expect.

    ``leaves_balance``: the circle continues another one, whose account does not come along.
    """
    cautions = []
    if was_removed:
        cautions.append(
            N_("This person was removed from the circle. Admitting them brings them back.")
        )
    if leaves_balance:
        cautions.append(N_("A balance in the old circle's account stays with the old identity."))
    return cautions


def hiding_advice(steward: str | None, *, is_own: bool) -> Phrase:
    """Return who can hide the posts of the owner's earlier keys, which the owner cannot delete.

    ``steward`` is that person's name, or None if nobody can. ``is_own`` says that it is the owner.
    """
    if steward is None:
        return N_("Nobody can hide these messages, because the chat has no steward now.")
    if is_own:
        return N_("As the steward, you can hide these messages before you hand over.")
    return N_("The steward, {name}, can hide these messages.", name=steward)


def closed_first(title: str) -> Phrase:
    """Return the warning that an overdue question is closed before a replacement."""
    return N_(
        "If you go ahead, “{title}” is closed first, so that the old answer counts.", title=title
    )


def join_sentences(sentences: Iterable[Phrase]) -> Phrase:
    """Return one or more sentences as a single text, whose parts are still to be translated."""
    return reduce(_both, sentences)


def _both(first: Phrase, second: Phrase) -> Phrase:
    return Phrase("{first} {second}", {"first": first, "second": second})
