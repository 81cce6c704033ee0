"""Files as HTML, made by a process with limits: a text can keep a lexer or parser busy for hours.

Where the process fails, the page shows plain text.
"""

import sys
from collections import OrderedDict
from collections.abc import Sequence

from markupsafe import Markup

from lichen.node.page import digest_of
from lichen.node.processes import run_limited

FORMAT_S_MAX = 2
"""Processor time for one file."""
TEXT_CHARACTERS_MAX = 250_000
"""Longer texts would need more time."""
HTML_BYTES_MAX = 4 << 20
"""The HTML of one file, and of all that are kept in memory."""
KEPT_MAX = 200
"""Results that are kept in memory. Failures are kept too, so a file costs its time once."""
_KEPT: OrderedDict[str, bytes] = OrderedDict()


async def highlight(name: str, text: str) -> Sequence[str]:
    """Return the lines of a file: markup, or plain text."""
    lines = text.removesuffix("\n").split("\n") if text else []
    marked = (await _format("highlighter", text, name)).split("\n")[:-1]
    return marked if len(marked) == len(lines) else lines


async def render_markdown(text: str, root: str, revision: str, folder: str) -> Markup:
    """Return Markdown as safe HTML with links into its repository; empty if that fails."""
    return await _format("readme", text, root, revision, folder)


async def _format(program: str, text: str, *arguments: str) -> Markup:
    if not 0 < len(text) <= TEXT_CHARACTERS_MAX:
        return Markup()
    key = digest_of([program, text, arguments])
    html = _KEPT.pop(key, None)
    if html is None:
        command = [sys.executable, "-P", "-m", f"{__package__}.{program}", *arguments]
        ended = await run_limited(
            command, data=text.encode(), cpu_s=FORMAT_S_MAX, output_bytes=HTML_BYTES_MAX
        )
        html = ended.output if ended.code == 0 else b""
    _KEPT[key] = html
    while len(_KEPT) > KEPT_MAX or sum(map(len, _KEPT.values())) > HTML_BYTES_MAX:
        _KEPT.popitem(last=False)
    return Markup(html.decode())  # noqa: S704 (both programs escape or sanitise)
