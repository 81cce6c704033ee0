"""Translation for the terminal. Every text that a user reads passes through here.

The language is chosen once, from ``LICHEN_LANGUAGE`` or the usual variables (``LANGUAGE``,
``LC_ALL``, ``LC_MESSAGES``, ``LANG``). It also applies to Click's own messages.
"""

import os

from click import core, decorators, exceptions, formatting, parser, types

from lichen.words import language_of_environment, words_for
from lichen.words.regions import region_of_environment

WORDS = words_for(language_of_environment(os.environ)).in_region(region_of_environment(os.environ))
"""The terminal's language: translates phrases, and formats numbers, sizes and times."""

_ = WORDS.gettext
"""Translate a text into the terminal's language."""
ngettext = WORDS.ngettext
"""Translate a text in the plural form that fits a number."""

# Click has no translations, and imports gettext separately in each module.
for _module in (core, decorators, exceptions, formatting, parser, types):
    for _name, _function in (("_", _), ("ngettext", ngettext)):
        if hasattr(_module, _name):
            setattr(_module, _name, _function)
