"""Invites, friend links, posters, open invitations, rooms and their aliases."""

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
