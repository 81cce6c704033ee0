"""The pages for the recovery words: a printable sheet, and a check that asks for three words.

The 24 words are the secret key in another form, so whoever sees them can write as the owner. The
check shows that the owner has written them down. Automatic backups wait for it, since the words are
what opens them after a loss.
"""

from pathlib import Path

from lichen.appkit.forms import form_page
from lichen.features.recovery import words
from lichen.features.recovery.host_warning import host_warnings
from lichen.features.recovery.wording import key_loss_warnings
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown
from lichen.node.recovery.checked_words import CHECKED
from lichen.words import moment_at

PATH = "/recovery/words"


async def card(visit: OwnVisit) -> Path:
    """Return the path of the secret file, which is the other form of the words."""
    return visit.service.home.secret


async def explain_words(visit: OwnVisit) -> Answer:
    """Say what the words are. Only a form shows them, so that no link or prefetch does."""
    return _words_page(visit, sheet=None)


async def show_words(visit: OwnVisit) -> Answer:
    """Show the words with the id and the date."""
    identity = visit.service.keyring.identity
    # Without the name of a month: "3 August" would be read as the third word.
    date = moment_at(visit.now).strftime("%Y-%m-%d")
    return _words_page(visit, sheet=words.words_of(identity), own=identity.id, date=date)


def _words_page(visit: OwnVisit, **data: object) -> Answer:
    """Render the words' page. ``sheet`` in ``data`` has the words, or None to only explain."""
    # A host runs the peers of others, and is told that these words open their accounts too.
    data["host_warnings"] = host_warnings(visit.service.home)
    # On Android, removing the app Termux deletes the key. Elsewhere the list is empty.
    this_system = {"key_loss_warnings": key_loss_warnings()}
    return Shown("web/recovery/words.html", data, template_only=this_system)


async def ask_for_words(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Ask for three words; after an error, for the same ones."""
    # A refused form names its positions, in the fields ``word-N``. Without a form, three are drawn
    # at random.
    asked_positions = list(words.answers_in(visit.form))
    positions = (
        asked_positions if len(asked_positions) == words.ASKED_COUNT else words.draw_positions()
    )
    data = {"places": positions, "fault": error}
    return Shown("web/recovery/words_check.html", data, 400 if error else 200)


async def check_words(visit: OwnVisit) -> Answer:
    """Note that the owner has the words. Raises ApiError unless the three are right."""
    identity = visit.service.keyring.identity
    words.check_answers(identity, words.answers_in(visit.form))
    # The setting holds the id, so that the check counts for no later identity of this folder.
    visit.service.store.local.set_setting(CHECKED, identity.id)
    return Moved("/recovery?checked")


PAGES = (
    Page(PATH, explain_words),
    Page(PATH, show_words, "POST"),
    *form_page(f"{PATH}/check", ask_for_words, check_words),
)
