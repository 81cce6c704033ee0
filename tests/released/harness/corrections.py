"""Deliberate differences from releases: patterns for the lines that a failing test prints."""

import re
from collections.abc import Iterable

from releases import Release, since

AFTER_385B0C59 = (
    # A public search says when private messages have results, too.
    r"search.* -> .*\.notes: had 0 items, has 1: .*results in your private messages",
    # An account that is proposed in hours counts minutes, so that it can hold 20 of them.
    r'^market\.accounts\.propose .* -> \.published\[0\]\.unit: was "h", is "min"$',
    r'^market\.accounts\.propose .* -> \.published\[0\]\.limit: was "5", is "300"$',
    # A loan can be extended.
    r'\.acts: had 2 items, has 3: \["handover", "extend", "cancel"\]$',
    # Somebody who has written nothing in a group may have declined, and can be invited again.
    r"^/groups/\$group_root/invite\.json .* -> \.data\.offered: had 0 items, has 1",
    # A clearer label.
    r'^/status\.json .* -> \.data\.titles\.secret: was "Key", is "Secret key"$',
    # Labels in plain words.
    r'^/status\.json .* -> \.data\.titles\.log: was "Log", is "Messages"$',
    r'^/?status.* -> .*\.views: lacks \{"name": "mirror_lists", .*"title": "Mirror"\}$',
    r'^/status\.json .* -> \.data\.remedies\.disk\[1\]: was "Limit the room for files", is ',
    r'^/network\.json .* -> \.data\.ways\[3\]\[1\]: was "announced pub", is "public server"$',
    # A digest for live updates, with one part for each view. There are more views.
    r"^/status\.json .* -> \.data\.views_version: ",
    # Without a file, the recovery words are asked for.
    r"^\.lichen identity import\.arguments\.0\.required: was true, is false$",
)
AFTER_D883760C = (
    # Cleo's deleted message does not count as unread.
    r"^/?private.* -> \.(result|output|data\.conversations)\[0\]\.unread: was 2, is 1$",
    r"^/private/\$cleo\.json .* -> \.data\.chat\.lines\[[23]\]\.is_first_unread: was \w+, is \w+$",
    # With --poll, the title is that of the question.
    r"^\.lichen gathering new\.arguments\.0\.required: was true, is false$",
    # The text can be given with --message.
    r"^\.lichen edit\.arguments\.1\.required: was true, is false$",
    # The settings of a LoRa board replace the bit rate.
    r"^\.lichen radio add\.options\.--bitrate\.required: was true, is false$",
    # The welcome has two screens instead of a list of steps.
    r"^/welcome\.json .* -> \.data\b",
    # The label says what kind of account, and the group of a circle is called its chat.
    r'\.label: was "New account", is "New account for hours or money"$',
    r'\.label: was "Group", is "Chat"$',
    # Names of templates, and their functions, which were always null.
    r'^/circles.*\.json .* -> \.data\.parts\[0\]\.template: was "groups/',
    r"^/(private|groups|circles)\.json .* -> \.data.*\.(path_of|first_words): is missing ",
    # The chat of a circle is one more place for a question.
    r'\.composers\[0\]\.places: had 2 items, has 3: \["group", "conversation", "circle chat"\]$',
    # The page of a circle omits empty sections.
    r"^/circles/\$(lane|village|bakers)\.json .* -> \.data\.parts: had 1 items, has 0",
    # A caution that the page words itself.
    r"^/network/invite\.json .* -> \.data\.warning: is missing ",
)
AFTER_B76538DC = (
    # Twins hide the links of posters, also those that lead to a host.
    r"\.json -> \.data\.(status\.posters\[\d\]\.link|poster\.host_link): was .*, is null$",
    # The slots of a sign-up can be changed. The line for a message does not name the difference.
    r'\.(canChange|can_change): had \d items, has \d: \[.*"slots", "withdraw"\]$',
    r'^show \$rota -> \.output: lacks \{"id": "[^"]+", "kind": "sign-up", ',
    # The steward can withdraw the question of a former member.
    r'\$left_behind.* -> .*\.(canChange|can_change): had 0 items, has 1: \["withdraw"\]$',
    # Digests for live updates, which cover more of a message.
    r'\.json .* -> \.data\.chat\.stamps\[\d\]: was "\w{8}", is "\w{8}"$',
    # A private circle has one more form.
    r'\.data\.composers: had 2 items, has 3: .*"path": "/market/compose"',
    # Closing warns if the deputy has not been heard from.
    r'/close\.json .* -> \.data\.cautions: had 2 items, has 3: .*\[\{"code": "dep',
    # Before Ben is removed or Anna leaves, a warning says that their slots would become free.
    r'\$lane/(members/\$ben|settings)\.json .*\.warnings: had 0 items, has 1: .*"signed-up"',
    # No correction: whether the saved hour of airtime is over depends on when the machine started.
    r"radio.* -> .*\.modems\[0\]\.(isAirtimeUnknown|hasAirtime|has_airtime): was (true|false), is ",
)
AFTER_A7F43747 = (
    # Twins have amounts and balances.
    r'^/(market|circles).*\.json .* -> \.data\..*: was null, is "-?[\d.]+"$',
    # A private circle has one more form, which splits a bill.
    r'\.data\.composers: had [23] items, has 4: .*"path": "/market/compose"',
    # Digests for live updates, which cover who chose each picture.
    r'\.json .* -> \.data\.chat\.(stamps\[\d\]|card_stamps\.\S+): was "\w{8}", is "\w{8}"$',
    # The pages of a poster show people as its circle knows them.
    r'/(poster|requests)\.json .* -> \.data\.faces\.\S+\.circle: was null, is "%',
)
AFTER_F7EBB7A9 = (
    # Founding or joining a private circle says that the peer can show expenses too.
    r" -> \.published\[\d+\]\.reads: was 2, is 3$",
    # Split a bill leads to Expenses. The old path still answers, and makes entries in an account.
    r'\.composers\[\d\]\.path: was "/market/split", is "/market/expenses"$',
    # Digests for live updates, which cover whether each face is of a given-up key.
    r'\.json .* -> \.data\.chat\.(stamps\[\d\]|card_stamps\.\S+): was "\w{8}", is "\w{8}"$',
    # Anna mirrors Ben. A removal left the mirror's files, although it promised to delete them.
    (
        r'^(moderation\.previewRemoval \{"id": "\$ben"|/moderation/\$ben/remove\.json ).* -> '
        r"\.(result|data\.removal)\.(files|fileBytes|file_bytes): was \d+, is [1-9]\d*$"
    ),
)
CORRECTIONS = {
    "385b0c59": AFTER_385B0C59,
    "d883760c": AFTER_D883760C,
    "b76538dc": AFTER_B76538DC,
    "a7f43747": AFTER_A7F43747,
    "f7ebb7a9": AFTER_F7EBB7A9,
}


def unexplained(release: Release, lines: Iterable[str]) -> list[str]:
    """Return the differences that no correction after this release explains."""
    patterns = [
        pattern for later in since(release.commit) for pattern in CORRECTIONS.get(str(later), ())
    ]
    return [line for line in lines if not any(re.search(pattern, line) for pattern in patterns)]
