"""The commands that belong to no single feature or app, by section of the help."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {
        _("Peer and connections"): {
            "start": ("peer.start", _("Run the peer and show what happens.")),
            "open": ("peer.browser", _("Open the web app in the browser.")),
            "stop": ("peer.stop", _("Stop the running peer.")),
            "desktop": ("desktop", _("Start Lichen from the applications menu.")),
            "status": ("peer.status", _("Show the status of the peer.")),
            "peers": ("peer.connections", _("List the connected peers.")),
            "connect": ("peer.connections", _("Connect to a peer and remember its address.")),
            "disconnect": ("peer.connections", _("Disconnect from a peer.")),
            "addresses": ("peer.connections", _("List the known addresses and their state.")),
            "forget": ("peer.connections", _("Remove an address from the address book.")),
            "nearby": ("peer.connections", _("List the peers found on the local network.")),
            "lan": ("peer.connections", _("Show or set discovery on the local network.")),
            "proxy": ("peer.connections", _("Show or set the SOCKS proxy, such as Tor.")),
            "metered": ("peer.connections", _("Show or set whether to save data.")),
            "trust": ("peer.connections", _("Trust a distrusted peer again.")),
            "hops": ("peer.connections", _("Show or set how far to fetch other people's feeds.")),
            "service": ("service", _("Run the peer in the background.")),
            "health": ("health", _("Say in one word whether the peer works.")),
            "doctor": ("peer.status", _("Check the data folder and the peer.")),
        },
        _("Ways to meet"): {
            "poster": ("poster", _("One link with which many ask to join a circle.")),
            "room": ("servers", _("Run a room, through which peers meet.")),
            "pub": ("servers", _("Run a pub, which stores its members' messages.")),
        },
        _("Read"): {
            "log": ("log", _("Show messages, the newest last.")),
        },
        _("Write"): {
            "publish": ("publish", _("Publish JSON contents from standard input.")),
            "allow-private-link": ("publish", _("Allow one public link to a private file.")),
        },
        _("Identity and data"): {
            "whoami": ("peer.status", _("Print your id.")),
            "allow-publishing": (
                "allow_publishing",
                _("Allow publishing while it waits or is paused."),
            ),
            "blob": ("blobs", _("Store, fetch and read files.")),
        },
        _("More"): {
            "help": ("topics", _("Explain a command or a topic.")),
            "version": ("topics", _("Print the version.")),
            "config": ("scripting.config", _("Show or change settings.")),
            "paths": ("scripting.config", _("Print where the files of Lichen are.")),
            "completion": (
                "scripting.completion",
                _("Print the script for tab completion in a shell."),
            ),
            "man": ("scripting.manual", _("Print or install manual pages.")),
            "demo": ("peer.demo", _("Try Lichen among simulated neighbours.")),
            "lab": ("lab", _("Experiments, checks of models, test data.")),
        },
    }
)
