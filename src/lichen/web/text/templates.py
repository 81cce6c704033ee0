"""A Jinja2 environment with less overhead per call and value. A page has a thousand of each.

``web/rendering.py`` builds one ``Environment`` for each language. It must render the same text as
plain Jinja, which ``tests/web/test_templates.py`` checks. It also gets faster functions for
translating, from ``translators``. ``Words`` is the translator for one language.

A translated text is trusted as markup, since it comes from Lichen's catalogues; the values that
fill it are escaped. A right-to-left value, such as an Arabic name, is also *isolated*: wrapped in
Unicode marks, without which it would draw the following commas and numbers into its own direction.
"""

from collections.abc import Callable, MutableMapping
from functools import lru_cache, partial
from types import BuiltinFunctionType, FunctionType, MethodType
from typing import Any, Self

import jinja2
import markupsafe
from jinja2.compiler import CodeGenerator, Frame
from jinja2.nodes import Template
from jinja2.runtime import Context, Macro
from markupsafe import Markup

from lichen.words.isolates import IsolatingTemplate, isolate_right_to_left, isolate_values
from lichen.words.words import TEXTS_KEPT_MAX, Words


def translators(words: Words) -> dict[str, Callable[..., Markup]]:
    """Return ``_`` and ``ngettext`` for the templates of a language. Values are escaped."""

    def gettext(text: str, /, **values: object) -> Markup:
        translated = words.gettext(text)
        return _fill_isolating(words, translated, values) if values else _fill_cached(translated)

    return {"_": gettext, "ngettext": partial(ngettext, words)}


def ngettext(words: Words, singular: str, plural: str, n: int, /, **values: object) -> Markup:
    """Return the form of a text that suits a number, which also fills ``%(num)s``."""
    translated = words.ngettext(singular, plural, n)
    num = words.number(n)
    if not values:
        return _fill_cached(translated, num=num)
    return _fill_isolating(words, translated, {"num": num, **values})


class _IsolatingMarkup(Markup):
    """A translated text whose ``{fields}`` a template fills with ``format``."""

    __slots__ = ()

    def format(self, *values: object, **named: object) -> Self:
        """Fill in the fields, with right-to-left values isolated."""
        return super().format(*map(isolate_right_to_left, values), **isolate_values(named))


def _fill_isolating(words: Words, translated: str, values: dict[str, object]) -> Markup:
    """Fill the ``%(fields)s`` of a translated text, and isolate right-to-left values."""
    template = Markup(translated)  # noqa: S704 (our own catalogue)
    filled = template % values
    # An ASCII result has nothing to isolate, and checking it is cheaper than checking each value.
    # In a right-to-left language, the translation has its placeholders isolated already.
    if filled.isascii() or words.direction == "rtl":
        return filled
    return template % isolate_values(values)


@lru_cache(TEXTS_KEPT_MAX, typed=True)
def _fill_cached(translated: str, **values: str) -> Markup:
    """Return a translated text that has no values, or only a formatted number, as markup.

    ``%`` is applied even without values, so that ``%%`` becomes ``%``. A text with ``{fields}`` can
    be an ``IsolatingTemplate``, whose markup must isolate too. Such a text equals a plain string,
    which is why the cache tells types apart.
    """
    markup_class = _IsolatingMarkup if isinstance(translated, IsolatingTemplate) else Markup
    return markup_class(translated) % values


def escape(value: object) -> Markup:
    """Escape like MarkupSafe, but without copying what is already markup."""
    return value if type(value) is Markup else markupsafe.escape(value)


class _Generator(CodeGenerator):
    """Compiles templates so that they use this module's ``escape``."""

    def visit_Template(self, node: Template, frame: Frame | None = None) -> None:  # noqa: N802
        super().visit_Template(node, frame)
        # This ends the template's Python module, and so replaces the ``escape`` that Jinja imports
        # at its top.
        self.writeline(f"from {__name__} import escape")


_FUNCTIONS = frozenset({FunctionType, MethodType, BuiltinFunctionType, type(_fill_cached)})
"""The types of plain functions. The last is that of one with ``lru_cache``."""


class _Context(Context):
    def call(
        self,
        called: Any,
        /,
        *args: Any,
        _loop_vars: object = None,
        _block_vars: object = None,
        **named: Any,
    ) -> Any:
        """Call macros and plain functions directly, without Jinja's costly preparation.

        Jinja looks for a callable's request to get the context or the environment. Only a function
        that has one (``jinja_pass_arg``), or an unusual callable, takes that way here.
        ``_loop_vars`` and ``_block_vars`` are passed by compiled templates for the same purpose.
        """
        called_type = type(called)
        if called_type is Macro:
            return called(self.eval_ctx, *args, **named)
        if called_type in _FUNCTIONS:
            function = called.__func__ if called_type is MethodType else called
            if not hasattr(function, "jinja_pass_arg"):
                return called(*args, **named)
        return super().call(called, *args, _loop_vars=_loop_vars, _block_vars=_block_vars, **named)


class Environment(jinja2.Environment):
    """Renders the same text as its base class, but faster."""

    code_generator_class = _Generator
    context_class = _Context

    def make_globals(self, d: MutableMapping[str, Any] | None) -> MutableMapping[str, Any]:
        """Return a template's globals as a plain dict, where Jinja has a ``ChainMap``.

        Each import in a template copies them, which is ten times as fast with a dict. Globals that
        the environment gets after a template was loaded do not reach that template.
        """
        return {**self.globals, **(d or {})}
