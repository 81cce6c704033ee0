"""The demo's characters and texts. The neighbours are named after genera of lichens."""

import msgspec

from lichen.apps.articles.api import PublishArticle
from lichen.apps.circles.api import Ask
from lichen.apps.gatherings import api as gatherings
from lichen.apps.market.accounts.api import ProposeAccount
from lichen.apps.market.offers.api import AddOffer

VISITOR = "Visitor"
NEIGHBOURS = {
    "Cladonia": "A cup lichen at the foot of the wall.",
    "Usnea": "A beard lichen in the old oak.",
    "Xanthoria": "An orange lichen on the roof.",
    "Parmelia": "A shield lichen on the gate.",
    "Lobaria": "A lung lichen deep in the wood.",
    "Peltigera": "A dog lichen in the grass.",
}
STRANGER = "Snail"
"""Follows the visitor and is connected to them. Nobody follows it."""
EVERYBODY = (VISITOR, *NEIGHBOURS, STRANGER)
DESCRIPTIONS = {
    VISITOR: "You, in the demo.",
    **{name: f"{about} A scripted peer of the demo." for name, about in NEIGHBOURS.items()},
    STRANGER: "Eats lichens. A scripted peer of the demo.",
}
NAME_SUFFIX = " (demo)"
FACES = {
    VISITOR: (0, 13),
    "Cladonia": (4, 6),
    "Usnea": (3, 12),
    "Xanthoria": (0, 0),
    "Parmelia": (0, 9),
    "Lobaria": (1, 3),
    "Peltigera": (2, 7),
    STRANGER: (5, 5),
}
"""The form and the palette of each avatar. Eight random ones would often look alike."""
HOST = "Cladonia"
"""The neighbour who replies to the visitor, and is the steward of the street."""
FRIENDS = (
    (VISITOR, "Cladonia"),
    (VISITOR, "Usnea"),
    (VISITOR, "Xanthoria"),
    (VISITOR, "Parmelia"),
    (VISITOR, "Lobaria"),
    ("Cladonia", "Usnea"),
    ("Cladonia", "Parmelia"),
    ("Cladonia", "Peltigera"),
    ("Usnea", "Xanthoria"),
    ("Xanthoria", "Parmelia"),
    ("Xanthoria", "Lobaria"),
    ("Parmelia", "Peltigera"),
    ("Lobaria", "Peltigera"),
)
"""Mutual follows.

Any two peers in this list have a common friend, so each stores all their feeds.
"""
LINKS = (
    (VISITOR, "Cladonia"),
    (VISITOR, "Usnea"),
    ("Cladonia", "Parmelia"),
    ("Usnea", "Xanthoria"),
    ("Parmelia", "Xanthoria"),
    ("Parmelia", "Peltigera"),
    ("Xanthoria", "Lobaria"),
    ("Peltigera", "Lobaria"),
    (STRANGER, VISITOR),
)
"""The connections; the first dials the second. They form two rings, which survive any one cut."""
CHOSEN_LINK = (VISITOR, "Usnea")
"""The link that the demo does not ask for: the second announces its address in a message, and the
first one's peer decides to dial it."""


class Line(msgspec.Struct, frozen=True):
    """A post. The first of a ``topic`` starts its thread; ``{visitor}`` becomes a mention."""

    who: str
    topic: str
    text: str
    liked_by: str = ""


OPENING = (
    Line("Parmelia", "gate", "The gate will be painted. Who has room for a neighbour? #housing"),
    Line("Peltigera", "gate", "There is a free stone next to me. Shady, damp, quiet.", "Parmelia"),
    Line("Parmelia", "gate", "I will set out at once. Expect me in about ninety years."),
    Line(
        "Xanthoria",
        "growth",
        "## This year's growth\n\n| side | millimetres |\n|---|---|\n| south | 3 |\n| north | 1 |"
        "\n\nI may have overdone it. #growth",
        "Lobaria",
    ),
    Line("Lobaria", "growth", "I finished half a lobe. I think it will be *round*.", "Usnea"),
    Line("Usnea", "fog", "Fog since dawn. I have doubled my weight. #weather", "Cladonia"),
    Line("Lobaria", "away", "Switch me off on the map. I will catch up when I am back."),
    Line(
        "Cladonia",
        "welcome",
        "Welcome, {visitor}! We are seven scripted peers. Some things to try:\n\n"
        "- Write a post or a private message. I will answer.\n"
        "- Follow Peltigera, who is a friend of your friends.\n"
        "- Say whether you come to our gathering.\n"
        "- Block one of us. Nobody will mind.",
        "Usnea",
    ),
    Line("Peltigera", "welcome", "You and I are not connected. A friend carried this to you."),
)
LATER = (
    Line("Usnea", "nest", "A finch has taken a part of me for its nest. #housing", "Lobaria"),
    Line("Cladonia", "nest", "Congratulations on the second home.", "Usnea"),
    Line("Xanthoria", "fog", "No fog on the roof. I am drying out until Thursday."),
    Line("Parmelia", "snail", "**Snail** on the gate post, heading north. #traffic", "Peltigera"),
    Line("Peltigera", "snail", "I saw it pass. It was far too fast."),
    Line("Usnea", "air", "{visitor}, how is the air where you live? I am particular about it."),
    Line("Lobaria", "growth", "Correction: it is *oval*.", "Xanthoria"),
    Line("Parmelia", "gate", "They ran out of paint. I am staying.", "Peltigera"),
    Line("Cladonia", "rain", "Rain! All cups are full. Come and help yourselves. #weather"),
    Line("Usnea", "rain", "I would, but I am attached to this tree.", "Cladonia"),
)
REPORTS = (
    "Day {day}: dew in the morning, dry by noon. #weather",
    "Day {day}: measured myself again. No change. #growth",
    "Day {day}: two ants and a beetle. #traffic",
)
"""Posts for after the end of the script."""
ARTICLE = PublishArticle(
    "How to be two things at once",
    "A lichen is a fungus and an alga. Neither is in charge.\n\n"
    "## Who does what\n\nThe fungus builds the house, and the alga cooks. We have never needed "
    "a meeting.",
)
LETTER = "This message is encrypted for you and me. Our neighbours carry it and cannot read it."
ANSWER = "Your message number {sequence} has reached my peer. This is a scripted answer."
GATHERING = gatherings.Create(
    title="Morning dew",
    location="North side of the wall",
    description="Everybody stays where they are. Bring your own alga.",
)
GATHERING_START = "{3} 06:00"
"""Here and in the polls, ``{3}`` is the date in three days."""
STREET = "Wall Lane"
MEMBERS = (HOST, "Usnea", "Xanthoria", "Parmelia", VISITOR)
PROFILES = {
    HOST: ("1", "At the foot of the wall"),
    "Usnea": ("3", "Up in the oak"),
    "Xanthoria": ("14", "Takes in parcels, on the roof"),
    "Parmelia": ("2", ""),
    VISITOR: ("12", ""),
}
"""The house number and the line of each member."""
THINGS = (
    ("Parmelia", AddOffer(title="Spare spores")),
    ("Usnea", AddOffer(title="A ladder of six twigs", way="lend")),
)
"""What is offered within the street."""
NOTICE = "Wet paint on the gate. Do not settle there."
TASKS = {"Sweep the leaves off the wall": ("Usnea", "Parmelia"), "Count the raindrops": ()}
"""For each task, the members besides the steward who say that it is still needed."""
PLEDGE = Ask("pledge", "Clear the ivy", "Nobody can shift it alone.", ["5"], until="{5}")
PLEDGE_AGAIN = "The ivy has grown back"
POLLS = (
    Ask("sign-up", "Snail watch", options=["{2} 19:00 = 1"], weeks=4),
    Ask("proposal", "Let the moss have the top of the wall?", until="{7}"),
    PLEDGE,
    Ask("date", "Picnic in the rain", options=["{8} 14:00", "{9} 11:00", "{9} 16:00"], until="{4}"),
)
"""At most one of each kind. The visitor's home page lists the last one first."""
ANSWERS = {
    HOST: {"date": [0, 1], "pledge": [0], "proposal": [0]},
    "Usnea": {"date": [1], "pledge": [0], "sign-up": [1]},
    "Xanthoria": {"pledge": [0], "proposal": [1]},
    "Parmelia": {"date": [1, 2], "pledge": [0], "proposal": [0]},
    VISITOR: {"sign-up": [0]},
}
"""The options that each member has chosen, by the kind of poll."""
CHAT = (
    ("Xanthoria", "Not the top of the wall! I was planning to get there by 2090."),
    ("Parmelia", "The moss was there first, by about a century."),
    ("Usnea", "One more for the ivy, and we can start."),
)
LATECOMER = "Xanthoria"
"""The neighbour who answers the date poll after the visitor."""
ANY_DATE = "Am I the last? Any day suits me for the picnic. I am not going anywhere."
PARTS = (
    (HOST, "That makes five, thank you! I have pulled up the roots of the ivy."),
    ("Usnea", "The oak is clear."),
    ("Parmelia", "So is the gate."),
    ("Xanthoria", "And the roof. Sun at last."),
)
"""What each neighbour says when its part of the pledge is done."""
CIRCLES = {
    "Parmelia": ("The meadow", ("Peltigera",)),
    "Usnea": ("The wood", ("Lobaria",)),
}
"""For each steward of a public circle, its name and other members."""
WIDER_CIRCLE = "The valley"
"""The name of the circle in which both ``CIRCLES`` have a seat."""
WIDER_PLEDGE = Ask(
    "pledge",
    "Cover the new boulder",
    "It takes four of us. Neither the meadow nor the wood has that many.",
    ["4"],
    count_people=True,
)
WIDER_NOTICE = "[{title}]({id}): the meadow and the wood have sent their totals, {count} in all."
MARKET = (
    ("Usnea", AddOffer(title="An acorn cup", way="lend", kind="tools", area="Oak")),
    ("Parmelia", AddOffer(side="need", title="A dry stone", text="The gate will be painted.")),
    ("Peltigera", AddOffer(title="A flat stone", kind="garden", area="Grass")),
    ("Xanthoria", AddOffer(title="Rain water", quantity="2 l", kind="food", area="Roof")),
)
"""Offers and needs. Their authors agree to every request, and do their part at once."""
DEAL_ANSWERS = {
    "market/accept": ("agree", "handover"),
    "market/handover": ("receipt", "thanks"),
    "market/return": ("returned", "thanks"),
}
"""A neighbour's responses to each step of the visitor, as far as the deal allows them."""
OLD_NICKNAMES = (("Cladonia", "Usnea", "Beardy"), ("Xanthoria", "Usnea", "Old Tangle"))
"""The nicknames given before the visitor comes, as ``(giver, subject, nickname)``."""
NICKNAMED = "Peltigera"
NICKNAMES = (
    {"Parmelia": "Pelly", "Xanthoria": "Pelly", "Lobaria": "Little one"},
    {"Parmelia": "Tiger", "Xanthoria": "Tiger", "Lobaria": "Puppy"},
)
"""Who gives ``NICKNAMED`` which name; the runs of the scene alternate between these sets.

The visitor follows both neighbours who agree on a name.
"""
INSULT = "You are only mould, and I will eat you."
SELLER = "Parmelia"
BICYCLE = AddOffer(title="Blue bicycle", price="3 h")
ACCOUNT = ProposeAccount("10 h", name="Odd jobs")
WAGE = ("3 h", "For oiling the gate")
MAINTAINER = "Xanthoria"
KEEPER = "Usnea"
"""The neighbour who mirrors the maintainer, and has a pull request open."""
MIRRORS = {KEEPER: MAINTAINER, VISITOR: "Lobaria"}
"""Who mirrors whom."""


class Commit(msgspec.Struct, frozen=True):
    """A commit on top of ``main``, with the new text of each file."""

    title: str
    files: dict[str, str]
    branch: str = "main"


REPOSITORY = "sundial"
REPOSITORY_ABOUT = "Tells the time by the shadow of the chimney."
_PROGRAM = "def hour(angle):\n{guard}    return 12 + angle / 15\n"
FIRST_COMMIT = Commit(
    "Tell the time",
    {"README.md": f"# Sundial\n\n{REPOSITORY_ABOUT}\n", "sundial.py": _PROGRAM.format(guard="")},
)
ISSUE = ("Parmelia", "It stops at night", "Since sunset, it has not told me the time once.")
"""The author, title and text."""
FIX = Commit(
    "Do not fail in fog",
    {"sundial.py": _PROGRAM.format(guard="    if angle is None:\n        return None\n")},
    branch="fog",
)
FIX_ABOUT = "There is no shadow in fog, and we have a lot of fog."
