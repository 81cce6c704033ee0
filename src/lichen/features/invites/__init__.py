"""The ways in which people meet: invites, friend links, posters, open invitations and rooms.

A friend link makes two people follow each other, and a circle link also leads into a circle. A
poster is a reusable link for asking to join a circle. An open invitation offers the same to the
computers on a Wi-Fi. A room is a server that relays connections, and an alias is a web address by
which others connect to a member of a room.

This module only declares the feature. ``later`` imports each table or class on first use, so that
the declaration does not slow a start down. ``service.py`` has the methods, ``join.py`` uses other
people's invites, and ``rendezvous.py`` makes the owner's friend links.
"""

from lichen.node.later import later
from lichen.node.runtime.feature import Feature
from lichen.words import N_

FEATURE = Feature(
    name="invites",
    title="Invites and rooms",
    methods=later("lichen.features.invites.service:METHODS"),
    commands={
        N_("Ways to meet"): {
            "join": ("commands.invites", N_("Use an invite, a friend link or an alias.")),
            "invite": ("commands.invites", N_("Invite a friend with a link.")),
            "invitation": (
                "commands.invitations",
                N_("Let computers on this Wi-Fi ask to join a circle."),
            ),
            "rooms": ("commands.rooms", N_("Your rooms: who is there, aliases, sign-in.")),
        }
    },
    private_pages=later("lichen.features.invites.pages:PRIVATE_PAGES"),
    pages=later("lichen.features.invites.pages:PAGES"),
    watches=later("lichen.features.invites.pages:WATCHES"),
    parts=(
        later("lichen.features.invites.friend_links:FriendLinks"),
        later("lichen.features.invites.circle_links:CircleLinks"),
        later("lichen.features.invites.approvals:Approvals"),
        later("lichen.features.invites.posters.helper:Helper"),
        later("lichen.features.invites.posters.applications:Applications"),
        later("lichen.features.invites.posters.admissions:Admissions"),
        later("lichen.features.invites.nearby.steward:OpenInvitations"),
        later("lichen.features.invites.nearby.receiver:InvitationReceiver"),
    ),
    duties=later("lichen.features.invites.approvals:duties"),
    notices=later("lichen.features.invites.friend_links:page_notices"),
)
