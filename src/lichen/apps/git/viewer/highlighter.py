"""A program that highlights the source code on standard input, and writes it as HTML.

Its argument is the file's name, which selects the lexer. Crafted input can keep a lexer busy for
hours, so ``objects.highlight`` runs this in a process with resource limits. That function splits
the output into lines, which the page numbers. Without output, it falls back to plain text.
"""

import html
import sys

from pygments.lexers import get_lexer_for_filename
from pygments.token import Token
from pygments.util import ClassNotFound

_CLASSES = {
    "k": (Token.Comment.Preproc, Token.Keyword, Token.Operator.Word, Token.Name.Tag),
    "c": (Token.Comment,),
    "s": (Token.String, Token.Generic.Inserted),
    "n": (Token.Number, Token.Generic.Deleted),
    "f": (
        Token.Name.Function,
        Token.Name.Class,
        Token.Name.Builtin,
        Token.Name.Attribute,
        Token.Name.Decorator,
        Token.Generic.Heading,
        Token.Generic.Subheading,
    ),
}
"""The kinds of tokens that get each CSS class, with their subkinds.

The first class that matches applies, so a preprocessor line is a keyword and not a comment.
"""
_CLASS_BY_KIND = [(kind, css_class) for css_class, kinds in _CLASSES.items() for kind in kinds]


def highlight(name: str, text: str) -> str:
    """Return a text as HTML; "" if no lexer matches, or if the lexer changes the text."""
    try:
        # ``stripnl`` would drop leading and trailing empty lines, and so change the numbers of
        # lines.
        tokens = list(get_lexer_for_filename(name, stripnl=False).get_tokens(text))
    except ClassNotFound:
        return ""
    # The page must show the code as it is. A lexer may only add a missing final newline.
    if "".join(token for _kind, token in tokens) not in {text, f"{text}\n"}:
        return ""
    pieces = []
    for kind, token in tokens:
        css_class = next((css_class for parent, css_class in _CLASS_BY_KIND if kind in parent), "")
        # A token can cover several lines. Each gets its own span, since the output is split there.
        lines = html.escape(token).split("\n")
        spans = (
            f'<span class="{css_class}">{line}</span>' if css_class else line for line in lines
        )
        pieces.append("\n".join(spans).replace(f'<span class="{css_class}"></span>', ""))
    return "".join(pieces)


if __name__ == "__main__":
    sys.stdout.buffer.write(highlight(sys.argv[1], sys.stdin.buffer.read().decode()).encode())
