"""The commands of the social app, and the message types that it describes in the terminal.

The command line reads this table for its help, and imports a module only when it is needed. A
command is given as ``name: (module, line of help)``, and that module of this package defines
``NAME_command``. For each message type under ``lines``, the module ``lines`` defines ``TYPE_line``.
A hyphen in either name becomes an underscore. The commands in ``first`` open their section of the
help.
"""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {
        _("Read"): {
            "home": ("threads", _("Show the threads of your people and channels.")),
            "channels": ("threads", _("List channels, or subscribe to one.")),
            "show": ("show", _("Show a message or a person.")),
            "thread": ("threads", _("Show a thread, replies after what they reply to.")),
            "history": ("posts", _("Show the earlier texts of a post.")),
            "search": ("search", _("Search messages.")),
            "people": ("people", _("List whom you follow, your followers and others.")),
            "names": ("names", _("Show who uses which name for somebody.")),
        },
        _("Write"): {
            "post": ("posts", _("Publish a text.")),
            "reply": ("posts", _("Reply to a message.")),
            "like": ("posts", _("Like a message.")),
            "edit": ("posts", _("Replace the text of your post.")),
            "delete": ("posts", _("Ask everybody to hide your post or article.")),
            "react": ("posts", _("Like a message, or react with an emoji.")),
            "follow": ("people", _("Follow somebody.")),
            "unfollow": ("people", _("Unfollow somebody.")),
            "block": ("people", _("Block somebody.")),
            "name": ("names", _("Give somebody a name.")),
            "moves": ("moves", _("Accept or dismiss the new identities of others.")),
        },
    },
    lines=dict.fromkeys(
        (
            "post",
            "contact",
            "about",
            "vote",
            "channel",
            "radio",
            "edit",
            "post-edit",
            "drop-content-request",
            "tombstone",
            "feed",
            "bookclub",
            "identity-move",
            "identity-move-answer",
        ),
        "lines",
    ),
    first=("post",),
)
