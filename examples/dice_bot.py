"""Answer each post that says "!roll" with a number: ``python dice_bot.py FOLDER``."""

import asyncio
import secrets
import sys
from contextlib import suppress

from lichen import connect


async def main(folder: str) -> None:
    async with connect(folder) as ssb:
        # The bot's own feed shows which posts it answered before a restart.
        own = ssb.feed(await ssb.whoami())
        answered = {str(message.content.get("branch")) async for message in own}
        async for post in ssb.messages("post", live=True):
            if post.text.strip() != "!roll" or post.is_private or post.key in answered:
                continue
            root = post.content.get("root")
            is_reply = isinstance(root, str) and len(root) == len(post.key)
            answer = await ssb.publish(
                {
                    "type": "post",
                    "text": f"You rolled a {1 + secrets.randbelow(6)}.",
                    "root": root if is_reply else post.key,
                    "branch": post.key,
                }
            )
            print(post.key, answer.text, flush=True)


with suppress(KeyboardInterrupt):
    asyncio.run(main(sys.argv[1]))
