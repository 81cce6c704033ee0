"""The pages with which a host's owner manages hosting, under Settings in their own web app.

The pages that hosted members visit are in ``hosting/site``.
"""

from lichen.appkit.forms import form_page
from lichen.features.hosting import paths
from lichen.features.hosting.pages import addresses, phones, question, settings, words
from lichen.features.hosting.relocation import pages as relocation
from lichen.features.hosting.standby import pages as standby
from lichen.node.interface.page import Watch

PATH = paths.HOSTING
PAGES = (
    *form_page(paths.HOSTING, settings.show_hosting, settings.change_hosting),
    *form_page(paths.WIFI, addresses.show_wifi, addresses.change_wifi),
    *form_page(paths.ANYWHERE, addresses.show_anywhere, addresses.set_public),
    *form_page(paths.PHONES, phones.show_phones, phones.help_member),
    *form_page(paths.WORDS, words.ask_for_number, words.show_or_check),
    *form_page(paths.QUESTION, question.show_question, question.answer_question),
    *relocation.PAGES,
    *standby.PAGES,
)
PRIVATE_PAGES = tuple(dict.fromkeys(page.path for page in PAGES))
"""The paths that browsers must not cache: those of all these pages."""
WATCHES = (Watch("web.proof", addresses.watch_proof, is_polled=True),)
