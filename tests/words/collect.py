"""``make words``: find every text in the source and bring the catalogues up to date.

Each app has a catalogue of its own, with the texts that are found nowhere outside of apps.
Texts are found in Python (arguments of gettext's functions, and the docstrings that are the help of
commands), in templates, and in Click, whose words people see too. What is new in a catalogue has to
be translated by hand; what is gone from the source is dropped. Tests see to it that nothing is left
open.

Entries are sorted by their English text and name no source file, so moving a file changes a
catalogue only if it enters or leaves an app.
"""

import ast
import inspect
import io
import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import redirect_stderr
from functools import cache
from pathlib import Path

import click
from babel import Locale
from babel.messages.catalog import Catalog
from babel.messages.extract import DEFAULT_KEYWORDS, extract
from babel.messages.pofile import read_po, write_po
from jinja2.ext import babel_extract

from lichen import words
from lichen.feed.message import Reason

SOURCE = Path(words.__file__).parent.parent
LOCALES = Path(words.__file__).with_name("locale")
CLICK = Path(click.__file__).parent
CLICK_MODULES = ("core", "decorators", "exceptions", "formatting", "parser", "types")
HEADER = """\
msgid ""
msgstr ""
"Language: {language}\\n"
"Content-Type: text/plain; charset=utf-8\\n"
"Content-Transfer-Encoding: 8bit\\n"
"Plural-Forms: {plural_forms}\\n"
"X-Name: {name}\\n"
"X-Direction: {direction}\\n"

"""
PLURAL_FORMS = {
    "ar": "nplurals=6; plural=(n==0 ? 0 : n==1 ? 1 : n==2 ? 2 : n%100>=3 && n%100<=10 ? 3 : "
    "n%100>=11 ? 4 : 5);",
    "es": "nplurals=2; plural=(n != 1);",
    "fr": "nplurals=2; plural=(n > 1);",
    "pt": "nplurals=2; plural=(n != 1);",
}
"""Gettext's rules where Babel's differ.

Babel swaps the Arabic forms "many" and "other". In the other languages it adds a form for whole
millions, which digits do not need.
"""
KEYWORDS = {**DEFAULT_KEYWORDS, "N_many": (1, 2), "RefError": None, "SecretError": None}
"""Besides gettext's names: our own markers, and errors whose messages people read."""
MARKED = re.compile(rf"\b(?:{'|'.join(KEYWORDS)})\(")
TEMPLATE_OPTIONS = {"trimmed": "true", "silent": "false", "newstyle_gettext": "true"}

VALUES = {"Experiment": 1, "Parameter": 2}
"""The constructors in the lab's catalogue, and which of their arguments people read."""

Found = tuple[str, str | tuple[str, ...], list[str], str | None]
"""Where, the text or its two forms, comments for translators, the context."""


@cache
def collect() -> dict[Path, Catalog]:
    """Return every text in the source by the folder of its catalogue, without translations."""
    catalogs: dict[Path, Catalog] = {LOCALES: Catalog()}
    # Texts outside of apps come first.
    for relative_path, text, comments, context in sorted(
        _found(), key=lambda entry: (_app(entry[0]), repr(entry[1:]))
    ):
        app = _app(relative_path)
        english = text[0] if isinstance(text, tuple) else text
        if app and catalogs[LOCALES].get(english, context):
            continue
        catalog = catalogs.setdefault(SOURCE / app / "locale" if app else LOCALES, Catalog())
        catalog.add(text, auto_comments=comments, context=context)
    return catalogs


def _app(relative_path: str) -> str:
    """Return the folder of the app that a file belongs to; empty for none."""
    room, *inner = Path(relative_path).parts
    return f"{room}/{inner[0]}" if room == "apps" and len(inner) > 1 else ""


def _found() -> Iterator[Found]:
    for path in sorted(SOURCE.rglob("*.py")):
        relative_path = path.relative_to(SOURCE).as_posix()
        source = path.read_text("utf-8")
        if MARKED.search(source):
            yield from _texts(path, relative_path, "python")
        if "@command(" in source:
            yield from _help_texts(path, relative_path)
    for path in sorted((SOURCE / "research").rglob("*.py")):
        yield from _values_of_the_lab(path, path.relative_to(SOURCE).as_posix())
    for path in sorted(SOURCE.rglob("templates/**/*.html")):
        yield from _texts(path, path.relative_to(SOURCE).as_posix(), babel_extract)
    for reason in Reason:
        yield "feed/message.py", reason.value, [], None
    for name in CLICK_MODULES:
        yield from _texts(CLICK / f"{name}.py", "click", "python")
    yield "click", "required", [], None  # Click translates this word from a variable


def _texts(path: Path, relative_path: str, method: object) -> Iterator[Found]:
    # Babel warns of each error that is raised with an f-string, and so is meant to stay English.
    with path.open("rb") as file, redirect_stderr(io.StringIO()):
        extracted = extract(
            method,
            file,
            keywords=KEYWORDS,
            comment_tags=("Translators:",),
            options={} if method == "python" else TEMPLATE_OPTIONS,
            strip_comment_tags=True,
        )
        texts = [
            (relative_path, text, comments, context) for _line, text, comments, context in extracted
        ]
    yield from texts


def _help_texts(path: Path, relative_path: str) -> Iterator[Found]:
    """Yield the docstring of each function that ``@command`` makes a command of."""
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        if not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            continue
        if any(
            isinstance(decorator, ast.Call) and getattr(decorator.func, "id", "") == "command"
            for decorator in node.decorator_list
        ):
            yield relative_path, inspect.cleandoc(ast.get_docstring(node) or ""), [], None


def _values_of_the_lab(path: Path, relative_path: str) -> Iterator[Found]:
    """Yield the titles and descriptions of experiments and their parameters.

    The lab's values know nothing of languages; the command line translates them as it shows them.
    """
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") in VALUES:
            argument = node.args[VALUES[node.func.id]]  # type: ignore[attr-defined]
            yield relative_path, ast.literal_eval(argument), [], None


def updated() -> dict[Path, str]:
    """Return the text of each ``.po`` file as it should be.

    Old translations are kept, also of a text that another app's source has now.
    """
    collected = collect()
    texts = {}
    for language in languages():
        known = _translations(language, collected)
        for folder, source_texts in collected.items():
            texts[folder / f"{language}.po"] = _updated(language, source_texts, known)
    return texts


def languages() -> list[str]:
    """Return the languages that have catalogues."""
    return sorted(path.stem for path in LOCALES.glob("*.po"))


def header_of(language: str) -> str:
    """Return the top of a catalogue: all that a running peer knows about the language."""
    locale = Locale.parse(language)
    name = locale.display_name or language
    return HEADER.format(
        language=language,
        plural_forms=_empty_catalog(language).plural_forms,
        name=name[0].title() + name[1:],
        direction=locale.text_direction,
    )


def _empty_catalog(language: str) -> Catalog:
    catalog = Catalog(locale=language)
    if rule := PLURAL_FORMS.get(catalog.locale.language):
        catalog.mime_headers = [("Plural-Forms", rule)]
    return catalog


def _translations(language: str, folders: Iterable[Path]) -> Catalog:
    known = _empty_catalog(language)
    for path in filter(Path.exists, (folder / f"{language}.po" for folder in folders)):
        with path.open("rb") as file:
            for message in read_po(file, locale=language):
                if message.id and any(message.string):
                    known[message.id] = message  # of several, the first stays
    return known


def _updated(language: str, source_texts: Catalog, known: Catalog) -> str:
    catalog = _empty_catalog(language)
    for message in source_texts:
        if message.id and (old := known.get(message.id, message.context)):
            catalog[old.id] = old.clone()
    catalog.update(source_texts, no_fuzzy_matching=True)
    body = io.BytesIO()
    write_po(body, catalog, omit_header=True, no_location=True, sort_output=True, width=100)
    return header_of(language) + body.getvalue().decode("utf-8").strip("\n") + "\n"


def main() -> int:
    """Update every catalogue and say what is left to translate."""
    for path, text in updated().items():
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, "utf-8")
        with path.open("rb") as file:
            messages = [message for message in read_po(file) if message.id]
        texts = [m.string if isinstance(m.string, tuple) else (m.string,) for m in messages]
        open_ones = sum(not all(forms) for forms in texts)
        name = path.relative_to(SOURCE)
        print(f"{name}: {len(messages)} texts, {open_ones} to translate")
    return 0


if __name__ == "__main__":
    sys.exit(main())
