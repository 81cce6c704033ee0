"""Released import paths of modules that are now elsewhere.

The old path of a module gives the same object as the new one, so classes and state are shared.
The old path of a package gives a stand-in with the new package's names, whose modules are looked
up here in turn.
"""

import sys
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType

MOVED = {
    "lichen.apps.social.reading.circle": "lichen.people.circle",
    "lichen.apps.social.reading.faces": "lichen.people.faces",
    "lichen.apps.social.reading.names": "lichen.people.names",
    "lichen.cli.commands.listing": "lichen.apps.social.commands.people",
    "lichen.cli.commands.people": "lichen.apps.social.commands.people",
    "lichen.gossip.connections.blob_calls": "lichen.gossip.calls.blobs",
    "lichen.gossip.connections.blob_downloads": "lichen.gossip.calls.blob_downloads",
    "lichen.lab.arrays": "lichen.research.arrays",
    "lichen.lab.compiled": "lichen.research.extras",
    "lichen.lab.experiments": "lichen.research.experiments",
    "lichen.lab.extras": "lichen.research.extras",
    "lichen.lab.graphs": "lichen.research.graphs",
    "lichen.lab.parallel": "lichen.research.parallel",
    "lichen.lab.report": "lichen.research.report",
    "lichen.lab.reproduce": "lichen.research.reproduce",
    "lichen.lab.seeds": "lichen.research.seeds",
    "lichen.lab.sweeps": "lichen.research.sweeps",
    "lichen.node.api": "lichen.api",
    "lichen.node.api.calling": "lichen.api.socket_client",
    "lichen.node.api.files": "lichen.api.file_import",
    "lichen.node.api.keeper": "lichen.api.maintenance_client",
    "lichen.node.api.keeping": "lichen.api.maintenance",
    "lichen.node.api.lines": "lichen.node.migration.lines",
    "lichen.node.attachments.attaching": "lichen.node.attachments.files",
    "lichen.node.attachments.shrinking": "lichen.node.attachments.scaler",
    "lichen.node.beside": "lichen.node.readonly",
    "lichen.node.carrying": "lichen.node.offline",
    "lichen.node.carrying.database": "lichen.node.offline.sqlite_export",
    "lichen.node.carrying.files": "lichen.node.offline.formats",
    "lichen.node.carrying.holdings": "lichen.node.offline.clock",
    "lichen.node.carrying.methods": "lichen.api.offline",
    "lichen.node.carrying.once": "lichen.node.offline.sync",
    "lichen.node.carrying.online": "lichen.api.online",
    "lichen.node.carrying.packing": "lichen.node.offline.bundle_writer",
    "lichen.node.carrying.unpacking": "lichen.node.offline.bundle_reader",
    "lichen.node.client": "lichen.api.client",
    "lichen.node.drafts": "lichen.node.private.drafts",
    "lichen.node.facts": "lichen.node.private.facts",
    "lichen.node.fitting": "lichen.sdk.size_limits",
    "lichen.node.groups": "lichen.node.private.groups",
    "lichen.node.holding": "lichen.node.receipts",
    "lichen.node.meeting": "lichen.node.invites",
    "lichen.node.meeting.faults": "lichen.node.invites.errors",
    "lichen.node.meeting.inviting": "lichen.node.invites.rendezvous",
    "lichen.node.meeting.joining": "lichen.node.invites.join",
    "lichen.node.meeting.methods": "lichen.api.invites",
    "lichen.node.meeting.outward": "lichen.node.net.http",
    "lichen.node.meeting.redeeming": "lichen.node.invites.guest_client",
    "lichen.node.memberships": "lichen.node.private.memberships",
    "lichen.node.mentions": "lichen.sdk.mentions",
    "lichen.node.moderating": "lichen.sdk.moderation",
    "lichen.node.moving": "lichen.node.migration",
    "lichen.node.moving.importing": "lichen.node.migration.importer",
    "lichen.node.moving.serving": "lichen.api.ssb_server.folder",
    "lichen.node.neighbours.methods": "lichen.api.neighbours",
    "lichen.node.neighbours.saved": "lichen.api.saved_settings",
    "lichen.node.net.blob_room": "lichen.node.net.blob_quota",
    "lichen.node.net.dialling": "lichen.node.net.dialer",
    "lichen.node.net.doors": "lichen.node.net.listeners",
    "lichen.node.net.further": "lichen.node.replication",
    "lichen.node.net.places": "lichen.node.net.endpoints",
    "lichen.node.net.sending": "lichen.node.net.sender",
    "lichen.node.net.transports.proxying": "lichen.node.net.transports.proxy",
    "lichen.node.net.watch": "lichen.node.net.monitor",
    "lichen.node.operating": "lichen.api",
    "lichen.node.operating.methods": "lichen.api.operations",
    "lichen.node.operating.notify": "lichen.node.systemd",
    "lichen.node.posts": "lichen.sdk.posts",
    "lichen.node.private_post": "lichen.sdk.posts.private",
    "lichen.node.running": "lichen.daemon",
    "lichen.node.secret_contacts": "lichen.node.private.contacts",
    "lichen.node.sharing": "lichen.api.readonly_client",
    "lichen.node.ssb_server": "lichen.api.ssb_server",
    "lichen.node.ssb_server.query.planning": "lichen.api.ssb_server.query.planner",
    "lichen.node.ssb_server.query.reading": "lichen.api.ssb_server.query.reader",
    "lichen.node.ssb_server.query.reducing": "lichen.api.ssb_server.query.reducers",
    "lichen.node.ssb_server.streams.unasked": "lichen.api.ssb_server.streams.visibility",
    "lichen.node.store_news": "lichen.node.store_events",
    "lichen.node.typed": "lichen.sdk.forms",
}
"""Old path and new path. A package's row covers the modules below it that have no row."""
SPLIT = {
    "lichen.apps.social.reading.faces": dict.fromkeys(
        ("Reaction", "own_vote", "reactions"), "lichen.apps.social.reading.reactions"
    ),
}
"""For an old path, the names that went elsewhere than their module, and where they are."""


class _Alias(Loader):
    def __init__(self, new: str) -> None:
        self._new = new

    def exec_module(self, module: ModuleType) -> None:
        if hasattr(module, "__path__"):
            # With the real package in its place, Python would load its files a second time.
            vars(module)["__getattr__"] = self._forward
            return
        new = sys.modules[module.__name__] = import_module(self._new)
        for name, home in SPLIT.get(module.__name__, {}).items():
            setattr(new, name, getattr(import_module(home), name))

    def _forward(self, name: str) -> object:
        found = getattr(import_module(self._new), name)
        if isinstance(found, ModuleType):  # the old package may have had another of that name
            raise AttributeError(name)  # noqa: TRY004 (it makes Python import the old path)
        return found


def _new_path(name: str) -> str | None:
    """Return the new path by the most specific row; None if no row covers the name."""
    old = name
    while old and old not in MOVED:
        old = old.rpartition(".")[0]
    return MOVED[old] + name.removeprefix(old) if old else None


def find_moved(name: str) -> ModuleSpec | None:
    """Return how to import an old path, None if no module moved from there."""
    new = _new_path(name)
    found = None if new is None else find_spec(new)
    if found is None:
        return None
    had_modules = any(old.startswith(f"{name}.") for old in MOVED)
    is_package = had_modules or found.submodule_search_locations is not None
    return ModuleSpec(name, _Alias(found.name), is_package=is_package)
