"""Turns the labels of figures into descriptions.

Programs match labels in JSON, so labels never change. People are shown descriptions.
"""

import re
from collections.abc import Mapping

_NUMBER = r"(\d+(?:[.,]\d+)*)"


def spell_out(label: str, terms: Mapping[str, str]) -> str:
    """Replace each of ``terms`` in a label by its words. In both, ``{}`` stands for a number.

    Only whole words match, the longest term wins, and nothing is replaced twice.
    """
    for term in sorted(terms, key=len, reverse=True):
        pattern = _NUMBER.join(map(re.escape, term.split("{}")))
        if match := re.search(rf"(?<!\w){pattern}(?!\w)", label):
            before = spell_out(label[: match.start()], terms)
            after = spell_out(label[match.end() :], terms)
            return before + terms[term].format(*match.groups()) + after
    return label
