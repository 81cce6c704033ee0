"""A program that converts a repository's Markdown on standard input to safe HTML.

Its arguments are those of ``render`` after the text. Anybody can write the Markdown, and crafted
input can keep a parser busy, so ``objects.render_markdown`` runs this in a process with resource
limits. The result becomes part of a page of the web app.

Unlike in posts, lines are joined, some HTML is allowed, and relative links point to the
repository's files. Pages load nothing from other hosts, so external images are replaced by their
descriptions. The last step is always the sanitiser, nh3, so a mistake in an earlier one cannot let
a script through.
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
"""The allowed attributes of each tag. ``*`` stands for all tags, which get no others."""
_EXTERNAL = re.compile(r"[a-z][a-z0-9+.-]*:|//", re.IGNORECASE)
"""The beginning of a URL that leaves the repository: a scheme, or ``//`` and a host."""


def render(text: str, root: str, revision: str, folder: str) -> str:
    """Return the HTML of a text in ``folder`` of the repository whose pages are at ``root``.

    Links and images lead to the files of ``revision``; "" is the default branch.
    """

    def rewrite_url(_tag: str, attribute: str, value: str) -> str | None:
        """Return the new value of an attribute; None removes the attribute."""
        if attribute not in {"href", "src"}:
            return value
        if _EXTERNAL.match(value):
            return value if attribute == "href" else None
        file, _, anchor = value.partition("#")
        if anchor:
            # L12 is a line on a file's page. Anything else is a heading; see ``_with_headings``.
            anchor = f"#{anchor}" if re.fullmatch(r"L\d+", anchor) else f"#md-{anchor}"
        if not file and attribute == "href":
            return anchor
        # "/" is the root of the repository, and ".." cannot lead above it.
        path = posixpath.normpath(posixpath.join("/", folder, unquote(file.partition("?")[0])))
        query = urlencode({"at": revision, "path": path.lstrip("/")})
        # An image needs the file's bytes, and a link its page.
        return f"{root}{'/raw' if attribute == 'src' else ''}?{query}{anchor}"

    parser = MarkdownIt("gfm-like")
    assert parser.linkify is not None, "linkify-it-py is installed"
    # Plain text becomes a link only with a scheme. A file's name, such as setup.py, can look like a
    # host's.
    parser.linkify.set({"fuzzy_link": False, "fuzzy_email": False})
    # The first pass gives tags and attributes one spelling, on which the regular expressions rely.
    # It also removes the author's ids, so that the second pass can allow ours.
    normalised = nh3.clean(parser.render(text), tags=_TAGS | _HEADINGS, attributes=_ATTRIBUTES)
    return nh3.clean(
        _with_headings(re.sub(r'<img(?: \w+="[^"]*")*>', _replace_image, normalised)),
        tags=_TAGS | _HEADINGS,
        attributes=_ATTRIBUTES | {tag: {"id"} for tag in _HEADINGS},
        attribute_filter=rewrite_url,
        set_tag_attribute_values={
            # These can scroll sideways, and so need the focus for a keyboard.
            "pre": {"tabindex": "0"},
            "table": {"tabindex": "0"},
            "img": {"loading": "lazy"},
        },
        url_schemes={"http", "https", "mailto"},
        link_rel="noopener noreferrer nofollow",
    )


def _replace_image(image: re.Match[str]) -> str:
    """Keep an ``<img>`` of the repository; replace any other by its description, or its URL."""
    attributes = dict(re.findall(r'(\w+)="([^"]*)"', image[0]))
    source = attributes.get("src", "")
    description = attributes.get("alt", "")
    if source and not _EXTERNAL.match(source):
        return f'<img src="{source}" alt="{description}">'
    return html.escape(html.unescape(description or source))


def _with_headings(markup: str) -> str:
    """Add anchors to headings, and renumber them from h3 without gaps: the page has h1 and h2.

    An anchor begins with ``md-``, so that a heading cannot take an id of the page around it.
    """
    open_levels: list[str] = []  # the original levels of the last heading and those that enclose it

    def renumber(heading: re.Match[str]) -> str:
        level, inner_html = heading.groups()
        open_levels[:] = [outer for outer in open_levels if outer < level] + [level]
        # The heading's text without tags, entities and punctuation.
        anchor = re.sub(r"<[^>]*>|&\w+;|[^\w -]", "", inner_html).lower().replace(" ", "-")
        tag = f"h{min(len(open_levels) + 2, 6)}"
        return f'<{tag} id="md-{anchor}">{inner_html}</{tag}>'

    return re.sub(r"(?s)<h([1-6])>(.*?)</h\1>", renumber, markup)


if __name__ == "__main__":
    sys.stdout.buffer.write(render(sys.stdin.buffer.read().decode(), *sys.argv[1:]).encode())
