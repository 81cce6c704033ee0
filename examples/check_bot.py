"""Test the pull requests of a repository's maintainers: ``python check_bot.py URL REPO COMMAND…``.

It runs COMMAND in a checkout of each untested revision, and publishes the result as a review. That
runs the revision's code on this computer, so it leaves out what anybody else has pushed.

LICHEN_TOKEN needs the scopes ``read`` and ``call:METHOD`` for each method below. For a private
repository, add ``read-private``.
"""

import json
import os
import subprocess
import sys
import tempfile
from base64 import b64encode
from typing import Any
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

ORIGIN, REPO, *COMMAND = sys.argv[1:]
TOKEN = os.environ.pop("LICHEN_TOKEN")  # the tests do not inherit it
RUN_S_MAX = 1800
OUTPUT_BYTES_MAX = 1000


def call(method: str, **members: object) -> list[Any]:
    """Return the items of an answer."""
    headers = {"Authorization": f"Bearer {TOKEN}"}
    request = Request(f"{ORIGIN}/api/v1/{method}", json.dumps(members).encode(), headers)  # noqa: S310 (the user's URL)
    try:
        with build_opener(ProxyHandler({})).open(request) as answer:  # a proxy would see the token
            items = [json.loads(line) for line in answer]
    except HTTPError as error:
        items = [json.load(error)]
    if items and "error" in items[-1]:
        raise RuntimeError(items[-1]["message"])
    return items


def check_out(repo: str, commit: str, folder: str) -> None:
    """Fetch a commit over HTTP. The token is in git's environment, so it is written nowhere."""
    segment = repo[1:44].replace("+", "-").replace("/", "_")
    login = b64encode(f"git:{TOKEN}".encode()).decode()
    variables = os.environ | {
        "GIT_CONFIG_COUNT": "1",
        "GIT_CONFIG_KEY_0": "http.extraHeader",
        "GIT_CONFIG_VALUE_0": f"Authorization: Basic {login}",
        "GIT_TERMINAL_PROMPT": "0",
        "no_proxy": "*",
    }
    fetch = ["fetch", "-q", f"{ORIGIN}/git/{segment}.git", commit]
    for step in (["init", "-q"], fetch, ["checkout", "-q", "--detach", commit]):
        subprocess.run(["git", *step], cwd=folder, env=variables, check=True)  # noqa: S603, S607 (the user's git)


def run_tests(folder: str) -> tuple[bool, str]:
    """Return whether the command succeeds, and the end of its output."""
    with tempfile.TemporaryFile() as log:
        try:
            ended = subprocess.run(  # noqa: S603 (the user's command)
                COMMAND, cwd=folder, stdout=log, stderr=log, timeout=RUN_S_MAX, check=False
            )
        except subprocess.TimeoutExpired:
            return False, "The time ran out."
        log.seek(max(0, log.tell() - OUTPUT_BYTES_MAX))
        return ended.returncode == 0, log.read().decode(errors="replace")


def check(key: str, own: str) -> None:
    """Test the latest revision of a pull request, if a maintainer has pushed it."""
    pull, *_events = call("git.issues.read", id=key)
    for revision in pull["revisions"][-1:]:
        commit = revision["commit"]
        is_tested = pull["reviews"].get(own, {}).get("commit") == commit
        if is_tested or revision["author"] not in pull["maintainers"]:
            return
        with tempfile.TemporaryDirectory() as folder:
            check_out(pull["pull"]["headRepo"], commit, folder)
            has_passed, output = run_tests(folder)
        quoted = "".join(f"\n    {line}" for line in output.splitlines())
        text = "The tests passed." if has_passed else f"The tests failed.\n{quoted}"
        verdict = "approve" if has_passed else "changes"
        call("git.issues.comment", id=key, revision=commit, verdict=verdict, text=text)
        print(key, commit, "passed" if has_passed else "failed")


try:
    own_id = call("whoami")[0]["id"]
    pulls = call("git.issues.list", repo=REPO, pulls=True)
except (RuntimeError, OSError) as error:
    sys.exit(f"{ORIGIN}: {error}")
has_failed = False
for listed in pulls:
    try:
        check(listed["id"], own_id)
    except (RuntimeError, subprocess.CalledProcessError) as error:  # such as for missing commits
        print(listed["id"], error, file=sys.stderr)
        has_failed = True
sys.exit(has_failed)
