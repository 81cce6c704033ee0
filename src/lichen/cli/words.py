"""Translation for the terminal. Every text that a user reads passes through here.

The language is chosen once, from ``LICHEN_LANGUAGE`` or the usual variables (``LANGUAGE``,
``LC_ALL``, ``LC_MESSAGES``, ``LANG``). It also applies to Click's own messages.
"""

import os

from click import core, decorators, exceptions, formatting, parser, types

from lichen.words import language_of_environment, words_for

WORDS = words_for(language_of_environment(os.environ))

_ = WORDS.gettext
ngettext = WORDS.ngettext

# Click has no translations, and imports gettext separately in each module.
for _module in (core, decorators, exceptions, formatting, parser, types):
    for _name, _function in (("_", _), ("ngettext", ngettext)):
        if hasattr(_module, _name):
            setattr(_module, _name, _function)
