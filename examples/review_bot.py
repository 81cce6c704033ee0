"""Ask for changes in pull requests that add a conflict marker: ``python review_bot.py URL REPO``.

LICHEN_TOKEN needs the scope ``call:METHOD`` for each of the four methods below.
"""

import json
import os
import sys
from typing import Any
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

ORIGIN, REPO = sys.argv[1:]
HEADERS = {"Authorization": f"Bearer {os.environ['LICHEN_TOKEN']}"}


def call(method: str, **members: object) -> list[Any]:
    """Return the items of an answer."""
    request = Request(f"{ORIGIN}/api/v1/{method}", json.dumps(members).encode(), HEADERS)  # noqa: S310 (the user's URL)
    try:
        with build_opener(ProxyHandler({})).open(request) as answer:  # a proxy would see the token
            items = [json.loads(line) for line in answer]
    except HTTPError as error:
        items = [json.load(error)]
    if items and "error" in items[-1]:
        raise RuntimeError(items[-1]["message"])
    return items


def review(key: str) -> None:
    """Review the latest revision of a pull request, once."""
    pull, *events = call("git.issues.read", id=key)
    for revision in pull["revisions"][-1:]:
        commit = revision["commit"]
        text = f"{commit} adds a conflict marker."
        diff = "".join(each["text"] for each in call("git.pulls.diff", id=key, revision=commit))
        if "\n+<<<<<<< " in diff and not any(each.get("text") == text for each in events):
            call("git.issues.comment", id=key, revision=commit, verdict="changes", text=text)
            print(key, text)


try:
    pulls = call("git.issues.list", repo=REPO, pulls=True)
except RuntimeError as error:
    sys.exit(str(error))
for listed in pulls:
    try:
        review(listed["id"])
    except RuntimeError as error:  # such as for an own pull request, or missing commits
        print(listed["id"], error, file=sys.stderr)
