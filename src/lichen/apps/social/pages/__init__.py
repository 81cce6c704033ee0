"""The table of the social app's pages and watches, which ``app.py`` hands to the web app.

A *watch* is a query that an open page runs again when the log has grown, to learn that it should
change. ``everyday`` opens pages and watches to paired devices, such as a phone; the others work
only on the peer's own computer.

While the setting "Public network" is off, Home and the search show the owner's private circles. So
``needs_circles`` has a progress bar shown in their place while the circles are still being indexed.
"""

from lichen.appkit.forms import form_action, form_page
from lichen.apps.social.pages import (
    autostart,
    chat_files,
    composer,
    moves,
    names,
    people,
    private_home,
    public_network,
    reactions,
    revisions,
    search,
    suggestions,
    threads,
    tips,
    undo,
    welcome,
)
from lichen.sdk.web import Page, Watch, everyday

_CHAT_PATHS = ("/search/groups/{group}", "/search/private/{people}")
"""The paths that search one chat: a group's, or a conversation with some people."""


def _chat_pages(path: str) -> tuple[Page, ...]:
    """Return the pages of one kind of chat: its search, its photos and its other files."""
    return (
        Page(path, search.show_search, needs_circles="without public network"),
        Page(path, search.search_typed, "POST", needs_circles="without public network"),
        Page(f"{path}/photos", chat_files.show_photos, needs_circles="without public network"),
        Page(f"{path}/files", chat_files.show_files, needs_circles="without public network"),
    )


_EVERYDAY_PAGES = everyday(
    Page("/", threads.show_home, needs_circles="without public network"),
    Page("/thread/{message}", threads.show_thread),
    *form_page("/channels", threads.show_channels, threads.choose_channel),
    Page("/channel/{channel:path}", threads.show_channel),
    Page("/message/{message}", threads.show_message),
    Page("/message/{message}/react", reactions.react, "POST"),
    Page("/write", composer.show_write),
    Page("/write", composer.write, "POST"),
    Page("/draft", composer.save_draft, "POST"),
    Page("/write/held/{word}", undo.show_held),
    Page("/write/held/{word}", undo.settle_held, "POST"),
    Page("/settings/writing", undo.show_wait),
    Page("/settings/writing", undo.save_wait, "POST"),
    *form_page(public_network.PATH, public_network.show_switch, public_network.switch),
    Page("/suggest", suggestions.suggest, "POST"),
    *revisions.REVISING_PAGES,
    *names.NAMING_PAGES,
    Page("/people", people.show_people),
    Page("/people/{feed}", people.show_profile),
    Page("/people/{feed}/relate", people.relate, "POST"),
    Page("/people/{feed}/edit", people.show_edit),
    Page("/people/{feed}/edit", people.save_profile, "POST"),
    Page("/search", search.show_search, needs_circles="without public network"),
    Page("/search", search.search_typed, "POST", needs_circles="without public network"),
    *(page for path in _CHAT_PATHS for page in _chat_pages(path)),
    # ``retry_invite`` shows the page again when an invite that was entered on it has failed.
    Page("/welcome", welcome.show_welcome, retry_invite=welcome.show_join),
    Page("/welcome", welcome.leave_welcome, "POST"),
    form_action("/welcome/name", welcome.show_name, welcome.save_own_name),
    Page("/welcome/tip", tips.dismiss_tip, "POST"),
)
PAGES = (
    *_EVERYDAY_PAGES,
    # A paired device can see that somebody has moved, but cannot answer the claim.
    Page("/people/{feed}/move", moves.send_answer, "POST"),
    *form_page(autostart.PATH, autostart.show_autostart, autostart.set_autostart),
)
WATCHES = everyday(
    Watch("social.fresh", threads.watch_fresh),
    Watch("social.home", threads.watch_home),
    Watch("social.moved", moves.watch_moved),
    Watch("social.moves", moves.watch_moves),
    Watch("social.near", threads.watch_near),
    # With ``ignores_chat``, it is not run again for chat messages among known people.
    Watch("social.parts", private_home.watch_parts, ignores_chat=True),
    Watch("social.replies", threads.watch_replies),
    Watch("social.unchecked", threads.watch_unchecked),
    Watch("social.welcome", welcome.watch_welcome),
)
