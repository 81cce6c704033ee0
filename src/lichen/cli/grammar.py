"""The verbs that all commands share, and their synonyms. CONTRIBUTING.md has the grammar."""

from collections.abc import Collection, Mapping

VERBS = {"create": "new", "list": "ls", "show": "view", "remove": "rm"}
"""Each verb, with the synonym that git and gh use."""
VERB_LIKE = frozenset(
    {*VERBS, *VERBS.values(), "add", "delete", "edit", "help", "info", "restore", "status"}
)
"""Words that people type as a subcommand, also after a command that has none."""
LOOKUPS = frozenset({"help", "list", "man", "nearby", "private", "search", "show"})
"""Commands and subcommands that only look up their argument, so that a verb there does no harm."""
LISTS = frozenset({"activity", "addresses", "channels", "nearby", "peers", "people", "storage"})
"""Commands that are a list, and so accept ``list``. None takes a name, which could be "list"."""


def synonyms_of(names: Collection[str], own: Mapping[str, str]) -> dict[str, str]:
    """Return the subcommand that each synonym means, given a group's names and own synonyms."""
    meant = {"show": "status"} if "status" in names else {}
    meant |= {**own, **{name: name for name in names}}
    for pair in VERBS.items():
        if known := [word for word in pair if word in meant]:
            meant = dict.fromkeys(pair, meant[known[0]]) | meant
    return {word: name for word, name in meant.items() if word != name}


def without_list_verb(words: list[str]) -> list[str]:
    """Return a command line such as ``peers list`` as ``peers``, and any other as it is."""
    if len(words) > 1 and words[0] in LISTS and words[1] in {"list", VERBS["list"]}:
        return [words[0], *words[2:]]
    return words
