"""What somebody probably meant by an unknown command, option or setting.

A name is offered for a typing error, for its beginning, or for a word with the same meaning. Names
that only share some letters are not: people follow suggestions, and many commands publish.
"""

from collections.abc import Collection

import click

SUGGESTIONS_MAX = 3
COMMAND_MEANINGS = {
    "activity": "inbox mentions notifications",
    "article": "blog",
    "block": "ban",
    "config": "settings",
    "delete": "remove rm unpublish",
    "devices pair": "pair phone",
    "gathering": "calendar event events",
    "git": "repo repos",
    "git clone": "clone",
    "git fork": "fork",
    "git issue": "issue issues",
    "git pr": "pr",
    "home": "feed read timeline",
    "identity move": "move",
    "like --undo": "unlike",
    "name": "rename",
    "open": "browse login web",
    "people": "contacts followers following friends",
    "poll": "question questions vote",
    "poll create": "ask",
    "post": "commit share write",
    "post --to": "dm message msg send",
    "private": "chat chats",
    "react --undo": "unreact",
    "reply": "answer comment",
    "search": "find grep",
    "show": "profile view",
    "start": "init run serve",
    "stop": "exit quit",
    "sync": "fetch pull push",
    "whoami": "id me",
}
"""Commands, with the words that other programs use for them."""
SUBCOMMAND_MEANINGS = {
    "article delete": "delete",
    "article remove": "delete",
    "circle delete": "circle leave",
    "group delete": "group leave",
    "group join": "group accept",
    "group remove": "group leave",
    "poll delete": "poll withdraw",
    "poll vote": "poll answer",
    "room list": "rooms list",
}
OPTION_MEANINGS = {"--force": "--anyway", "-f": "--force", "-y": "--yes", "-L": "--limit"}


def similar_commands(typed: str, names: Collection[str]) -> list[str]:
    """Return the commands that an unknown first word probably means."""
    meant = [line for line, words in COMMAND_MEANINGS.items() if typed.lower() in words.split()]
    return meant or similar_names(typed, names)


def similar_subcommands(group: str, typed: str, names: Collection[str]) -> list[str]:
    """Return the commands that an unknown word after a group probably means."""
    if meant := SUBCOMMAND_MEANINGS.get(f"{group} {typed}"):
        return [meant]
    return [f"{group} {name}" for name in similar_names(typed, names)]


def similar_options(typed: str, context: click.Context) -> list[str]:
    """Return the flags that an unknown one probably means."""
    params = context.command.get_params(context)
    options = (param for param in params if isinstance(param, click.Option) and not param.hidden)
    flags = [flag for option in options for flag in (*option.opts, *option.secondary_opts)]
    if OPTION_MEANINGS.get(typed) in flags:
        return [OPTION_MEANINGS[typed]]
    names = [flag[2:] for flag in flags if flag.startswith("--")]
    return [f"--{name}" for name in similar_names(typed.lstrip("-"), names)]


def similar_names(typed: str, names: Collection[str]) -> list[str]:
    """Return the names of which ``typed`` is another case, the plural, the start or a slip."""
    word = typed.lower()
    matches = (
        [name for name in names if word in {name, f"{name}s"}]
        or [name for name in names if len(word) > 3 and name.startswith(word)]
        or [name for name in names if _is_mistyped(word, name)]
    )
    return matches if len(matches) <= SUGGESTIONS_MAX else []


def _is_mistyped(word: str, name: str) -> bool:
    """Return whether two letters are swapped, or one is added, missing or wrong.

    Another letter in a very short word, or at the start of a short one, usually makes another word.
    """
    pairs = enumerate(zip(word, name, strict=False))
    same = next((no for no, (a, b) in pairs if a != b), min(len(word), len(name)))
    typed = word[same:]
    right = name[same:]
    if typed[1::-1] + typed[2:] == right:
        return True
    if max(len(word), len(name)) < (4 if same else 6):
        return False
    return typed[1:] in {right, right[1:]} or typed == right[1:]
