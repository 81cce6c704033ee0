"""The commands of the mirror app."""

from lichen.sdk.cli import Commands, _

SUMMARY = _("Keep feeds and their files available for others.")
COMMANDS = Commands(
    {_("Peer and connections"): {"mirror": ("mirror", SUMMARY)}}, lines={"mirror": "mirror"}
)
