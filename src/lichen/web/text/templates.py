"""A Jinja2 environment with less overhead per call and value. A page has a thousand of each."""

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
        return _with_values(words, translated, values) if values else _filled(translated)

    return {"_": gettext, "ngettext": partial(ngettext, words)}


def ngettext(words: Words, one: str, many: str, n: int, /, **values: object) -> Markup:
    """Return the plural form for a number, which fills ``%(num)s``."""
    translated = words.ngettext(one, many, n)
    num = words.number(n)
    if not values:
        return _filled(translated, num=num)
    return _with_values(words, translated, {"num": num, **values})


class _IsolatingMarkup(Markup):
    """A translated text whose ``{fields}`` a template fills with ``format``."""

    __slots__ = ()

    def format(self, *values: object, **named: object) -> Self:
        """Fill in the fields, with right-to-left values isolated."""
        return super().format(*map(isolate_right_to_left, values), **isolate_values(named))


def _with_values(words: Words, translated: str, values: dict[str, object]) -> Markup:
    template = Markup(translated)  # noqa: S704 (our own catalogue)
    filled = template % values
    # In a right-to-left language, the translation has its placeholders isolated already.
    if filled.isascii() or words.direction == "rtl":
        return filled
    return template % isolate_values(values)


@lru_cache(TEXTS_KEPT_MAX, typed=True)
def _filled(translated: str, **values: str) -> Markup:
    kind = _IsolatingMarkup if isinstance(translated, IsolatingTemplate) else Markup
    return kind(translated) % values


def escape(value: object) -> Markup:
    """Escape like MarkupSafe, but without copying what is already markup."""
    return value if type(value) is Markup else markupsafe.escape(value)


class _Generator(CodeGenerator):
    def visit_Template(self, node: Template, frame: Frame | None = None) -> None:  # noqa: N802
        super().visit_Template(node, frame)
        self.writeline(f"from {__name__} import escape")


_FUNCTIONS = frozenset({FunctionType, MethodType, BuiltinFunctionType, type(_filled)})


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
        """Call macros and plain functions directly, skipping Jinja's lookup of passed context."""
        kind = type(called)
        if kind is Macro:
            return called(self.eval_ctx, *args, **named)
        if kind in _FUNCTIONS:
            function = called.__func__ if kind is MethodType else called
            if not hasattr(function, "jinja_pass_arg"):
                return called(*args, **named)
        return super().call(called, *args, _loop_vars=_loop_vars, _block_vars=_block_vars, **named)


class Environment(jinja2.Environment):
    """Renders the same text as its base class."""

    code_generator_class = _Generator
    context_class = _Context

    def make_globals(self, d: MutableMapping[str, Any] | None) -> MutableMapping[str, Any]:
        """Return a plain copy, which each import copies ten times as fast as a ``ChainMap``."""
        return {**self.globals, **(d or {})}
