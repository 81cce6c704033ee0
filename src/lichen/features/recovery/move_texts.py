"""The texts about a move to a new identity that the page and the command share.

The preview of a move lists *entries*, the decisions that the new identity publishes again, and
*tasks*, which it cannot take over. A *fact* is an entry that is a private note to oneself. The
*claim* is the public message that names the old identity.

Before the key changes, the owner can *hand over* their repositories to the new identity, and each
circle whose steward they are to a member, its *heir*. In the functions, ``is_chosen`` says that the
owner has chosen a hand-over that has not happened yet.
"""

from lichen.appkit.heirs import LACKS_KEY, MUST_UPDATE, refusal_for
from lichen.features.recovery.api.move import MoveCircle, MoveEntry, MoveHosting, MoveRepository
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.words import N_, Phrase

SECTIONS = {
    "profile": N_("Profile"),
    "follow": N_("People you follow"),
    "block": N_("People you block"),
    "name": N_("Names you gave to people"),
    "channel": N_("Channels"),
    "mute": N_("Muted"),
    "bookmark": N_("Bookmarks"),
    "fact": N_("Other choices"),
}
"""The title for the entries of each kind, in the order of a preview."""
_FACTS = {
    "activity-thread": N_("Followed thread"),
    "chat-notify": N_("Notifications of a chat"),
    "moderation-list": N_("Block list"),
    "moderation-setting": N_("Setting for hiding people"),
    "moderation-shown": N_("Shown although others block them"),
    "poster-link": N_("Link of a poster"),
    "public-network": N_("Public network"),
}
"""The title for each kind of fact that Lichen writes, unless it has a section or is a move."""
PUBLIC = N_("This becomes public")
PRIVATE = N_("This stays private")
UNSETTLED = N_("Settle this first, if you can")
TASKS = N_("This does not move with you")
TASKS_HINT = N_(
    "Ask the people there to add your new identity, or set these up again. For a private circle, "
    "ask a member for a link to it."
)
FINAL = N_(
    "This cannot be undone. Your old messages stay readable, but this computer never writes as "
    "your old identity again. Your friend links stop working."
)
CLAIM = N_("Say in public which identity was mine before")
IGNORED = N_("Later messages are ignored, and the private ones among them cannot be read any more.")
"""For an owner who disowns the old feed's messages after a time, as after a theft."""
GUARDED = N_("Your newest messages may not be here yet. What they changed is not taken over.")
"""For a peer that still waits for its own feed, after a restore or import."""
NOT_HERE = N_("No message of your old identity is here yet.")
HOW_TO_FETCH = N_("Connect to a friend who has your messages, for example with a friend link.")
THIEF = N_(
    "A thief could claim the same, so nobody follows you automatically. Send a friend link by a "
    "way on which your friend knows that it is you. Your friend then accepts the move by hand."
)
LOOK_AGAIN = N_("Look at it again.")
CIRCLES = N_("Who keeps your circles")
NOT_OFFERED = N_("The preview does not offer this hand-over.")
OLD_HEIR = N_("The new steward may have to update Lichen to see who asks by poster.")
"""For an heir whose Lichen may be too old; see ``MoveCircle.without_posters``."""
_OBSTACLES = {
    LACKS_KEY: N_(
        "You cannot hand over to these members until they have synced with you, or written under "
        "the circle's new key:"
    ),
    MUST_UPDATE: N_("You cannot hand over to these members until they have updated Lichen:"),
}
WAY_BACK = N_(
    "To get a circle back, join it with a link from its new steward. Once they accept your "
    "move, your new identity takes the place of the old one, and they can hand over. A link "
    "makes you follow the founder in public, even your old identity. To avoid that in a private "
    "circle that you founded, have the steward accept your move first, and then invite you."
)
REPOSITORIES = N_("Who owns your repositories")
NEEDS_CLAIM = N_("A hand-over names both identities, so you must also name the old one in public.")
AFTER_RETURN = N_("You can use it again once you are back in its circle.")
START_ANEW = N_(
    "Without a hand-over, nobody can change a repository's maintainers any more. To start anew, "
    "create a repository and push to it with git push --mirror from a clone made with --bare. Its "
    "issues stay behind."
)


def title_of_fact(entry: MoveEntry) -> Phrase | None:
    """Return the title of a fact. None for other entries, and for facts of installed apps."""
    if entry.kind != "fact":
        return None
    # The text of such an entry is the fact's kind. "social-move" is the owner's answer to a claim.
    if entry.text != "social-move":
        return _FACTS.get(entry.text)
    answer = entry.content.get("value")
    is_accepted = isinstance(answer, dict) and answer.get("state") == "accepted"
    return N_("Accepted move") if is_accepted else N_("Dismissed move")


def fate_of_repository(repository: MoveRepository, *, is_chosen: bool = False) -> list[Phrase]:
    """Return what becomes of a repository."""
    if not (repository.is_handed_over or is_chosen):
        return [N_("It stays with your old identity.")]
    fate = N_("It belongs to your new identity. Its other maintainers must accept your move.")
    return [fate, AFTER_RETURN] if repository.is_in_circle else [fate]


def fate_of_hosting(hosting: MoveHosting) -> list[Phrase]:
    """Return what becomes of a host's members, site and poster.

    The site is the web address at which hosted members use Lichen. It ``is_lent`` if a room has
    lent its name to the old identity. The poster is the circle's reusable link for asking to join.
    """
    cut_off = N_(
        "Until you are back in the circle, what your members write may not reach those who have "
        "their own computer."
    )
    if hosting.is_lent:
        return [
            N_(
                "Your site {origin} closes for good, since its name belongs to your old identity. "
                "Your members keep their identities, but cannot use Lichen until you have chosen "
                "a new name and they have signed in again. Tell them first.",
                origin=hosting.origin,
            ),
            cut_off,
            N_("Printed posters stop working. The circle needs a new one."),
        ]
    return [
        N_("You go on hosting. Your members keep their identities, and stay signed in."),
        cut_off,
        N_(
            "The poster, and requests that wait, work again once you are back in the circle and "
            "have agreed to the poster again."
        ),
    ]


def fate_of_circle(circle: MoveCircle, name: str, *, is_chosen: bool = False) -> list[Phrase]:
    """Return what becomes of a circle. ``name`` is that of its heir, or else of its deputy.

    Without a hand-over, a member must *continue* the circle as a new one.
    """
    if circle.heir or is_chosen:
        fate = N_("{name} is the steward once your hand-over reaches them.", name=name)
    elif circle.deputy:
        fate = N_("Without a hand-over, ask your deputy {name} to continue it.", name=name)
    else:
        fate = N_("Without a hand-over, ask any member to continue it.")
    if circle.needs_new_group:
        return [fate, N_("You can return only if it is continued elsewhere, with a new chat.")]
    return [fate]


def waiting_heirs(circle: MoveCircle) -> list[tuple[Phrase, list[FeedId]]]:
    """Return each reason why members cannot become the steward yet, with these members."""
    return [
        (text, people)
        for reason, text in _OBSTACLES.items()
        if (people := [feed for feed, obstacle in circle.obstacles.items() if obstacle == reason])
    ]


def check_heir(circle: MoveCircle, heir: FeedId) -> None:
    """Raise ApiError if a hand-over to one of a circle's candidates would be refused."""
    if obstacle := circle.obstacles.get(heir):
        raise not_moved(circle.name or circle.id, refusal_for(obstacle))


def not_moved(name: str, error: ApiError) -> ApiError:
    """Return the error of a move that the hand-over of a circle or repository has stopped."""
    outcome = N_("You have not moved, since {name} cannot be handed over.", name=name)
    message = Phrase("{outcome} {reason}", {"outcome": outcome, "reason": error.message})
    return ApiError(error.slug, message, error.hint)
