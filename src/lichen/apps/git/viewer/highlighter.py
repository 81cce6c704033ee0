"""A program that highlights standard input, line by line. Its argument is the file name."""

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
"""The kinds of tokens that get each CSS class. The first class that matches applies."""
_MARKS = [(parent, mark) for mark, parents in _CLASSES.items() for parent in parents]


def highlight(name: str, text: str) -> str:
    """Return a text as HTML; "" if no lexer matches, or if the lexer changes the text."""
    try:
        tokens = list(get_lexer_for_filename(name, stripnl=False).get_tokens(text))
    except ClassNotFound:
        return ""
    if "".join(value for _kind, value in tokens) not in {text, f"{text}\n"}:
        return ""
    pieces = []
    for kind, value in tokens:
        mark = next((mark for parent, mark in _MARKS if kind in parent), "")
        lines = html.escape(value).split("\n")
        marked = (f'<span class="{mark}">{each}</span>' if mark else each for each in lines)
        pieces.append("\n".join(marked).replace(f'<span class="{mark}"></span>', ""))
    return "".join(pieces)


if __name__ == "__main__":
    sys.stdout.buffer.write(highlight(sys.argv[1], sys.stdin.buffer.read().decode()).encode())
