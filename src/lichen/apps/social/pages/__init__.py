"""The pages of the social app."""

from lichen.apps.social.pages.composer import save_draft, show_write, write
from lichen.apps.social.pages.names import NAMING_PAGES
from lichen.apps.social.pages.people import (
    relate,
    save_profile,
    show_edit,
    show_people,
    show_profile,
)
from lichen.apps.social.pages.reactions import react
from lichen.apps.social.pages.revisions import REVISING_PAGES
from lichen.apps.social.pages.search import search_typed, show_search
from lichen.apps.social.pages.suggestions import suggest
from lichen.apps.social.pages.threads import (
    choose_channel,
    show_channel,
    show_channels,
    show_home,
    show_message,
    show_thread,
    watch_fresh,
    watch_near,
    watch_replies,
    watch_unchecked,
)
from lichen.apps.social.pages.undo import save_wait, settle_held, show_held, show_wait
from lichen.apps.social.pages.welcome import (
    leave_welcome,
    save_own_name,
    show_retry,
    show_welcome,
    watch_welcome,
)
from lichen.sdk.web import Page, Watch

PAGES: tuple[Page, ...] = (
    Page("/", show_home),
    Page("/thread/{message}", show_thread),
    Page("/channels", show_channels),
    Page("/channels", choose_channel, "POST"),
    Page("/channel/{channel:path}", show_channel),
    Page("/message/{message}", show_message),
    Page("/message/{message}/react", react, "POST"),
    Page("/write", show_write),
    Page("/write", write, "POST"),
    Page("/draft", save_draft, "POST"),
    Page("/write/held/{word}", show_held),
    Page("/write/held/{word}", settle_held, "POST"),
    Page("/settings/writing", show_wait),
    Page("/settings/writing", save_wait, "POST"),
    Page("/suggest", suggest, "POST"),
    *REVISING_PAGES,
    *NAMING_PAGES,
    Page("/people", show_people),
    Page("/people/{feed}", show_profile),
    Page("/people/{feed}/relate", relate, "POST"),
    Page("/people/{feed}/edit", show_edit),
    Page("/people/{feed}/edit", save_profile, "POST"),
    Page("/search", show_search),
    Page("/search", search_typed, "POST"),
    Page("/welcome", show_welcome, retry_invite=show_retry),
    Page("/welcome", leave_welcome, "POST"),
    Page("/welcome/name", save_own_name, "POST"),
)
WATCHES: tuple[Watch, ...] = (
    Watch("social.fresh", watch_fresh),
    Watch("social.near", watch_near),
    Watch("social.replies", watch_replies),
    Watch("social.unchecked", watch_unchecked),
    Watch("social.welcome", watch_welcome),
)
