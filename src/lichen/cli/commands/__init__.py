"""The commands that belong to no app, by section of the help."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {
        _("Peer and connections"): {
            "start": ("peer.serving", _("Run the peer and show what happens.")),
            "open": ("peer.opening", _("Open the web app in the browser.")),
            "status": ("peer.status", _("Show the status of the peer.")),
            "peers": ("peer.status", _("List the connected peers.")),
            "connect": ("peer.status", _("Connect to a peer and remember its address.")),
            "disconnect": ("peer.nearby", _("Disconnect from a peer.")),
            "addresses": ("peer.nearby", _("List the known addresses and their state.")),
            "forget": ("peer.nearby", _("Remove an address from the address book.")),
            "nearby": ("peer.nearby", _("List the peers found on the local network.")),
            "lan": ("peer.nearby", _("Show or set discovery on the local network.")),
            "proxy": ("peer.proxy", _("Show or set the SOCKS proxy, such as Tor.")),
            "metered": ("peer.neighbours", _("Show or set whether to save data.")),
            "trust": ("peer.status", _("Trust a distrusted peer again.")),
            "hops": ("peer.status", _("Show or set how far to fetch other people's feeds.")),
            "service": ("operating.service", _("Run the peer in the background.")),
            "health": ("operating.health", _("Say in one word whether the peer works.")),
            "doctor": ("peer.status", _("Check the data directory and the peer.")),
        },
        _("Ways to meet"): {
            "join": ("meeting.joining", _("Use an invite, a friend link or an alias.")),
            "invite": ("meeting.inviting", _("Invite a friend with a link.")),
            "rooms": ("meeting.rooms", _("Your rooms: who is there, aliases, sign-in.")),
            "sync": ("carrying.syncing", _("Exchange messages once, and say who has yours.")),
            "bundle": ("carrying.bundles", _("Carry messages to a friend in a file.")),
            "room": ("servers.room", _("Run a room, through which peers meet.")),
            "pub": ("servers.pub", _("Run a pub, which stores its members' messages.")),
        },
        _("Read"): {
            "log": ("reading", _("Show messages, the newest last.")),
        },
        _("Write"): {
            "publish": ("writing", _("Publish JSON contents from standard input.")),
            "allow-private-link": ("writing", _("Allow one public link to a private file.")),
        },
        _("Identity and data"): {
            "whoami": ("peer.status", _("Print your feed id.")),
            "identity": ("identity", _("Import an existing identity.")),
            "allow-publishing": (
                "identity",
                _("Allow publishing while it waits or is paused."),
            ),
            "import": ("files", _("Import messages from a file.")),
            "export": ("files", _("Export all messages to a file.")),
            "fsck": ("keeping", _("Check the data on disk, and repair it.")),
            "rebuild": ("keeping", _("Rebuild views from the log.")),
            "storage": ("storage", _("List the largest feeds; set the limit per feed.")),
            "compact": ("storage", _("Give unused space back to the disk.")),
            "backup": ("keeping", _("Back up everything that cannot be rebuilt.")),
            "restore": ("keeping", _("Restore a backup into an empty folder.")),
            "token": ("operating.tokens", _("Tokens for scripts that use HTTP.")),
            "blob": ("blobs", _("Store, fetch and read pictures.")),
        },
        _("More"): {
            "help": ("topics", _("Explain a command or a topic.")),
            "config": ("scripting.configuring", _("Show or change settings.")),
            "paths": ("scripting.configuring", _("Print where the files of Lichen are.")),
            "completion": (
                "scripting.completing",
                _("Print the script for tab completion in a shell."),
            ),
            "man": ("scripting.manual", _("Print or install manual pages.")),
            "demo": ("peer.demo", _("Try Lichen among simulated neighbours.")),
            "lab": ("laboratory", _("Experiments, published tables, test data.")),
        },
    }
)
