"""Renders files as HTML in a subprocess with resource limits.

Crafted input can keep a lexer or parser busy for hours. If the process fails, the page shows plain
text.
"""

import sys
from collections import OrderedDict
from collections.abc import Sequence

from markupsafe import Markup

from lichen.node.processes import run_limited
from lichen.sdk.web import digest_of

FORMAT_S_MAX = 2
"""The CPU time for one file."""
TEXT_CHARACTERS_MAX = 250_000
"""Longer texts would need more time."""
HTML_BYTES_MAX = 4 << 20
"""The size of one file's HTML, and of the whole cache."""
CACHED_MAX = 200
"""The number of cached results. Failures are cached too, so a slow file is tried only once."""
_CACHE: OrderedDict[str, bytes] = OrderedDict()


async def highlight(name: str, text: str) -> Sequence[str]:
    """Return the lines of a file, highlighted if possible."""
    lines = text.removesuffix("\n").split("\n") if text else []
    marked = (await _format("highlighter", text, name)).split("\n")[:-1]
    return marked if len(marked) == len(lines) else lines


async def render_markdown(text: str, root: str, revision: str, folder: str) -> Markup:
    """Return Markdown as safe HTML with links into its repository; empty on failure."""
    return await _format("readme", text, root, revision, folder)


async def _format(program: str, text: str, *arguments: str) -> Markup:
    if not 0 < len(text) <= TEXT_CHARACTERS_MAX:
        return Markup()
    key = digest_of([program, text, arguments])
    html = _CACHE.pop(key, None)
    if html is None:
        command = [sys.executable, "-P", "-m", f"{__package__}.{program}", *arguments]
        ended = await run_limited(
            command, data=text.encode(), cpu_s=FORMAT_S_MAX, output_bytes=HTML_BYTES_MAX
        )
        html = ended.output if ended.code == 0 else b""
    _CACHE[key] = html
    while len(_CACHE) > CACHED_MAX or sum(map(len, _CACHE.values())) > HTML_BYTES_MAX:
        _CACHE.popitem(last=False)
    return Markup(html.decode())  # noqa: S704 (both programs escape or sanitise)
