"""Declares the groups app: private groups, their invitations, and the chats of private circles.

The peer reads ``APP`` when it starts. ``later`` imports a module on first use, which keeps the
start fast; ``App`` describes each hook.
"""

from lichen.apps.groups import work
from lichen.apps.groups.view import GroupsView
from lichen.sdk import App, ChatSource, NavItem, later
from lichen.words import N_

APP = App(
    name="groups",
    package="lichen.apps.groups",
    private_views=(GroupsView(),),
    private_path=later("lichen.apps.groups.pages.paths:path_of_message"),
    methods=later("lichen.apps.groups.service:METHODS"),
    pages=later("lichen.apps.groups.pages:PAGES"),
    watches=later("lichen.apps.groups.pages:WATCHES"),
    activity=later("lichen.apps.groups.news:items"),
    ties=later("lichen.apps.groups.pages.paths:ties_with"),
    places=(
        # The menu shows Chats in place of this entry, and adds the watch's count to that of Chats.
        NavItem(
            "/groups", N_("Invitations"), "groups:groups", 96, "groups.unread", within="/private"
        ),
    ),
    circle_part=later("lichen.apps.groups.pages.circles:show_part"),
    chats=ChatSource(
        items=later("lichen.apps.groups.pages.chats:items"),
        mark_read=later("lichen.apps.groups.pages.chats:mark_read"),
        part=work.home_part,  # the invitations, above the list of chats as on Home
        menu=(
            NavItem("/circles/new", N_("Start a circle"), "plus"),
            NavItem("/groups/new", N_("New group"), "groups:groups"),
        ),
        links=(NavItem("/groups", N_("Invitations"), "people"),),
    ),
    kept_pages=later("lichen.apps.groups.pages.chats:kept_paths"),
    home_part=work.home_part,
    work=work.work,
    on_sync=work.on_sync,
    duties=work.duties,
)
