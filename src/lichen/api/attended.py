"""The calls of a command on a terminal, which can warn; see ``node/first_message.py``."""

from collections.abc import AsyncGenerator
from contextlib import aclosing
from functools import partial

from msgspec.structs import replace

from lichen.node.errors import ApiError
from lichen.node.first_message import ATTENDED, UnwarnedError, unwarned
from lichen.node.interface.app import Call, Item, Method
from lichen.node.runtime.feature import read_first_warning
from lichen.node.runtime.service import Service
from lichen.words import Phrase


def find_method(service: Service, name: str) -> Method | None:
    """Return the method with a name, or None if there is none.

    If the name has the prefix ``ATTENDED``, the method refuses to sign the first message after an
    identity was restored, imported or copied. The hint of its error is the warning about that
    message.
    """
    method = service.methods.get(name.removeprefix(ATTENDED))
    if method is None or not name.startswith(ATTENDED):
        return method
    return replace(method, run=partial(_run_unwarned, service, method))


async def _run_unwarned(service: Service, method: Method, call: Call) -> AsyncGenerator[Item]:
    async with aclosing(method.run(call)) as items:
        while True:
            # For each step, since the caller runs in between.
            with unwarned(service.awaits_first_message) as attempt:
                try:
                    item = await anext(items)
                except StopAsyncIteration:
                    return
                except ApiError:
                    if not attempt.is_refused:
                        raise
            if attempt.is_refused:
                break
            yield item
    raise UnwarnedError(_as_lines(await read_first_warning(service)))


def _as_lines(phrases: list[str]) -> str:
    values = {f"line{number}": phrase for number, phrase in enumerate(phrases)}
    return Phrase("\n".join(f"{{{name}}}" for name in values), values) if phrases else ""
