"""A program that converts a repository's Markdown on standard input to safe HTML.

Unlike in posts, lines are joined, some HTML is allowed, and relative links point to files. External
images are replaced by their descriptions. The last step is always the sanitiser.
"""

import html
import posixpath
import re
import sys
from urllib.parse import unquote, urlencode

import nh3
from markdown_it import MarkdownIt

_TAGS = (
    {"a", "b", "blockquote", "br", "code", "del", "em", "hr", "i", "img", "kbd", "p", "pre", "s"}
    | {"strong", "sub", "sup", "details", "summary", "dd", "dl", "dt", "li", "ol", "ul"}
    | {"table", "tbody", "td", "th", "thead", "tr"}
)
_HEADINGS = {f"h{level}" for level in range(1, 7)}
_ATTRIBUTES = {"a": {"href"}, "img": {"src", "alt"}, "ol": {"start"}, "*": set()}
_FOREIGN = re.compile(r"[a-z][a-z0-9+.-]*:|//", re.IGNORECASE)


def render(text: str, root: str, revision: str, folder: str) -> str:
    """Return the HTML of a text in ``folder`` of the repository whose pages are at ``root``."""

    def lead(_tag: str, name: str, value: str) -> str | None:
        if name not in {"href", "src"}:
            return value
        if _FOREIGN.match(value):
            return value if name == "href" else None
        file, _, anchor = value.partition("#")
        anchor = anchor and (f"#{anchor}" if re.fullmatch(r"L\d+", anchor) else f"#md-{anchor}")
        if not file and name == "href":
            return anchor
        path = posixpath.normpath(posixpath.join("/", folder, unquote(file.partition("?")[0])))
        query = urlencode({"at": revision, "path": path.lstrip("/")})
        return f"{root}{'/raw' if name == 'src' else ''}?{query}{anchor}"

    parser = MarkdownIt("gfm-like")
    assert parser.linkify is not None, "linkify-it-py is installed"
    parser.linkify.set({"fuzzy_link": False, "fuzzy_email": False})
    tidy = nh3.clean(parser.render(text), tags=_TAGS | _HEADINGS, attributes=_ATTRIBUTES)
    return nh3.clean(
        _with_headings(re.sub(r'<img(?: \w+="[^"]*")*>', _picture, tidy)),
        tags=_TAGS | _HEADINGS,
        attributes=_ATTRIBUTES | {tag: {"id"} for tag in _HEADINGS},
        attribute_filter=lead,
        set_tag_attribute_values={
            "pre": {"tabindex": "0"},
            "table": {"tabindex": "0"},
            "img": {"loading": "lazy"},
        },
        url_schemes={"http", "https", "mailto"},
        link_rel="noopener noreferrer nofollow",
    )


def _picture(found: re.Match[str]) -> str:
    given = dict(re.findall(r'(\w+)="([^"]*)"', found[0]))
    source = given.get("src", "")
    words = given.get("alt", "")
    if source and not _FOREIGN.match(source):
        return f'<img src="{source}" alt="{words}">'
    return html.escape(html.unescape(words or source))


def _with_headings(markup: str) -> str:
    """Add anchors to headings, and renumber them below the page's own levels without gaps."""
    above: list[str] = []

    def place(found: re.Match[str]) -> str:
        above[:] = [level for level in above if level < found[1]] + [found[1]]
        anchor = re.sub(r"<[^>]*>|&\w+;|[^\w -]", "", found[2]).lower().replace(" ", "-")
        tag = f"h{min(len(above) + 2, 6)}"
        return f'<{tag} id="md-{anchor}">{found[2]}</{tag}>'

    return re.sub(r"(?s)<h([1-6])>(.*?)</h\1>", place, markup)


if __name__ == "__main__":
    sys.stdout.buffer.write(render(sys.stdin.buffer.read().decode(), *sys.argv[1:]).encode())
