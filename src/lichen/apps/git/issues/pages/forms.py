"""The pages with a text form, and the buttons of an issue."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

import msgspec

from lichen.apps.git.content import HEADS
from lichen.apps.git.issues import merging, pulls, writing
from lichen.apps.git.issues.content import label_of
from lichen.apps.git.issues.pages.showing import describe, events_shown, issue_at
from lichen.apps.git.issues.part import issue_path
from lichen.apps.git.issues.rules import Issue
from lichen.apps.git.issues.writing import parse_asked
from lichen.apps.git.pages.frame import NO_PAGE, repo_of, repo_path, show_in_repo
from lichen.apps.git.remote.pushing import pushable_refs
from lichen.apps.git.repos.mirror import open_mirror
from lichen.apps.git.repos.reading import Repo, forks_of
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Page, Shown, Visit, digest_of
from lichen.node.paths import segment_of
from lichen.node.peer import Peer
from lichen.sdk.forms import message_at
from lichen.sdk.mentions import Options
from lichen.sdk.text_form import FormState, TextForm
from lichen.text.lines import split_commas


class Sheet(msgspec.Struct, frozen=True):
    """A page with a text form. ``publish`` gives the path of what it published."""

    repo: Repo
    path: str
    template: str
    blank: Mapping[str, str]
    publish: Callable[[Options], Awaitable[str]]
    data: Mapping[str, object] = {}
    issue: Issue | None = None

    def form(self, visit: Visit) -> TextForm:
        """Return its form."""
        return TextForm(visit, f"git-{digest_of(self.path)}", self.blank, self.repo.is_private)

    async def show(
        self, visit: Visit, typed: FormState | None = None, fault: ApiError | None = None
    ) -> Shown:
        """Return the page. ``fault`` is that of a button outside the text form."""
        form = self.form(visit)
        typed = typed or form.open()
        data: dict[str, Any] = {**await form.shown(typed), **self.data}
        data |= {"path": self.path, "fault": fault}
        if self.issue:
            data |= await describe(visit.peer, self.issue)
        people = (*data.pop("faces"), *data.get("involved", ()))
        mirror, status = (
            await open_mirror(visit.peer, self.repo),
            400 if fault or typed.fault else 200,
        )
        return await show_in_repo(visit, mirror, self.template, data, people, status)


def pages_of(path: str, make: Callable[[Visit], Awaitable[Sheet]]) -> tuple[Page, ...]:
    """Return the pages that show a form, take it, and keep its drafts."""

    async def show(visit: Visit) -> Answer:
        return await (await make(visit)).show(visit)

    async def send(visit: Visit) -> Answer:
        sheet = await make(visit)
        sent = await sheet.form(visit).send(sheet.publish, sheet.path)
        return sent if isinstance(sent, Moved) else await sheet.show(visit, sent)

    async def save(visit: Visit) -> Answer:
        return (await make(visit)).form(visit).save()

    return Page(path, show), Page(path, send, "POST"), Page(f"{path}/draft", save, "POST")


async def opening(is_pull: bool, visit: Visit) -> Sheet:
    """Return the form for a new issue or pull request."""
    peer, repo, tab = visit.peer, await repo_of(visit), "pulls" if is_pull else "issues"
    blank = {"title": "", "text": ""}
    data: dict[str, object] = {"tab": tab}
    if is_pull:
        mirror = await open_mirror(peer, repo)
        blank |= {"base": mirror.head.removeprefix(HEADS), "source": "", "stage": ""}
        data["bases"] = [name.removeprefix(HEADS) for name in mirror.refs if name.startswith(HEADS)]
        data["heads"] = await _heads(peer, repo, mirror.refs.get(mirror.head))

    async def publish(fields: Options) -> str:
        source, _, head = str(fields.get("source", "")).partition(" ")
        more: Options = {"headRepo": source, "head": head, "draft": bool(fields.get("stage"))}
        return issue_path(
            await writing.create(peer, repo, parse_asked({**fields, **more, "pulls": is_pull}))
        )

    return Sheet(repo, f"{repo_path(repo)}/{tab}/new", "git/issues/new.html", blank, publish, data)


async def _heads(peer: Peer, repo: Repo, tip: str | None) -> list[tuple[Repo, str]]:
    """Return the branches that can be offered: those of own forks, and of the repository."""
    forks = await asyncio.to_thread(forks_of, peer, repo)
    own = [each for each in forks if each.owner == peer.id and pulls.may_offer(each, repo)]
    return [
        (each, name.removeprefix(HEADS))
        for each in (*own, repo)
        for name, sha in pushable_refs(await open_mirror(peer, each), peer.id).items()
        if name.startswith(HEADS) and sha != tip
    ]


async def discussing(visit: Visit) -> Sheet:
    """Return the discussion, with the form for a comment or review."""
    issue, seen = await issue_at(visit), visit.form.get("seen") or visit.query.get("seen", "")
    path = issue_path(issue.id)

    async def publish(fields: Options) -> str:
        key = await writing.comment(visit.peer, issue, parse_asked({**fields, "revision": seen}))
        return f"{path}#m-{segment_of(key)}"

    data = {
        "seen": seen,
        "span": events_shown(visit, issue),
        "is_proposed": "proposed" in visit.query,
        "is_writing": "text" in visit.form,
    }
    return Sheet(
        issue.repo, path, "git/issues/one.html", {"text": "", "verdict": ""}, publish, data, issue
    )


async def editing(visit: Visit) -> Sheet:
    """Return the form for title and description."""
    issue = await issue_at(visit)
    path, blank = issue_path(issue.id), {"title": issue.title, "text": issue.text}

    async def publish(fields: Options) -> str:
        await writing.edit(visit.peer, issue.id, parse_asked(fields))
        return path

    return Sheet(
        issue.repo, f"{path}/edit", "git/issues/write.html", blank, publish, {"line": None}, issue
    )


async def at_line(visit: Visit) -> Sheet:
    """Return the form for a comment at ``COMMIT-SIDE-NUMBER-PATH``; the path is hexadecimal."""
    issue, place = await issue_at(visit), visit.path["place"]
    try:
        commit, side, number, coded = place.split("-")
        line = {
            "revision": commit,
            "side": side,
            "line": number,
            "path": bytes.fromhex(coded).decode(),
        }
    except ValueError:
        raise ApiError("not-found", NO_PAGE) from None
    path, revision = (
        issue_path(issue.id),
        pulls.pick(await pulls.revisions(visit.peer, issue), commit),
    )

    async def publish(fields: Options) -> str:
        key = await writing.comment(visit.peer, issue, parse_asked({**fields, **line}))
        return f"{path}/files?revision={revision.number}#m-{segment_of(key)}"

    return Sheet(
        issue.repo,
        f"{path}/line/{place}",
        "git/issues/write.html",
        {"text": ""},
        publish,
        {"line": line},
        issue,
    )


async def _refused(visit: Visit, fault: ApiError) -> Shown:
    return await (await discussing(visit)).show(visit, fault=fault)


async def change(visit: Visit) -> Answer:
    """Change state, title, labels or assignees. Only what the person changed is published."""
    form, key = visit.form, message_at(visit)
    asked: dict[str, JsonValue] = {name: form.get(name) for name in ("open", "draft", "title")}
    had = {*filter(None, form.get("had", "").split(","))}
    typed = {label_of(each): each.strip() for each in split_commas(form.get("labels", ""))}
    asked["labels"] = {typed.get(name, name): name in typed for name in had ^ {*typed} if name}
    asked["assignees"] = {
        form[name]: name == "assign" for name in ("assign", "unassign") if form.get(name)
    }
    try:
        await writing.edit(visit.peer, key, parse_asked(asked))
    except ApiError as error:
        return await _refused(visit, error)
    return Moved(issue_path(key))


async def react(visit: Visit) -> Answer:
    """Set or take back a reaction."""
    issue = await issue_at(visit)
    asked = parse_asked({name: visit.form.get(name, "") for name in ("comment", "emoji")})
    await writing.react(visit.peer, issue, asked)
    target = asked.comment if is_msg_id(asked.comment) else issue.id
    return Moved(f"{issue_path(issue.id)}#m-{segment_of(target)}")


async def merge(visit: Visit) -> Answer:
    """Merge the revision that the page showed."""
    issue = await issue_at(visit)
    try:
        await merging.merge(visit.peer, issue, visit.form.get("revision", ""))
    except ApiError as error:
        return await _refused(visit, error)
    return Moved(issue_path(issue.id) + "?proposed" * ((await issue_at(visit)).state == "open"))
