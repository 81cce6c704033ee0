"""The composer shows who is mentioned, and asks about ambiguous names."""

import html
import re
from collections.abc import Callable
from typing import Any

from lichen.node.interface.paths import segment_of

Visit = Callable[[Any], None]


async def meet(site: Any, *people: tuple[Any, str]) -> None:
    for person, name in people:
        person.write(type="about", about=person.id, name=name)
    await site.receive(*(person for person, _ in people))
    for person, _ in people:
        await site.call("social.follow", {"id": person.id})


def posts(site: Any) -> list[Any]:
    return [content for content in site.own_messages() if content["type"] == "post"]


def test_the_preview_says_who_is_named_and_who_is_not(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        await meet(site, (anna, "Anna"))
        fields = {"text": "@Anna and @<b>Zoe @Zoe", "act": "preview"}
        page = (await site.post("/write", fields)).text
        assert re.search(rf'<a [^>]*href="/people/{segment_of(anna.id)}"[^>]*>@Anna</a>', page)
        assert "You mention <a" in page
        assert "Not recognised as a mention: <bdi>@Zoe</bdi>" in page
        assert 'type="radio"' not in page
        assert ">\n@Anna and @&lt;b&gt;Zoe @Zoe</textarea>" in page, "what is typed stays"

    visit(scene)


def test_an_ambiguous_name_prompts_and_loses_nothing(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        other = writer(2)
        await meet(site, (anna, 'Anna "A"'), (other, 'Anna "A"'))
        root = anna.write(type="post", text="root")
        await site.receive(anna)
        fields = {"text": 'hi @Anna "A"', "root": root, "answers": root}
        question = await site.post("/write", {**fields, "act": "publish"})
        assert question.status_code == 200
        assert posts(site) == []
        assert "This is not published yet." in question.text
        # A dialog in a template takes the focus only when it opens.
        assert re.sub(r"(?s)<template.*?</template>", "", question.text).count(" autofocus") == 1
        assert " checked" not in question.text
        assert ">\nhi @Anna &#34;A&#34;</textarea>" in question.text
        assert f'name="answers" value="{root}"' in question.text
        radios = re.findall(r'type="radio" name="([^"]+)" value="([^"]+)"', question.text)
        assert {value for _, value in radios} == {anna.id, other.id, "nobody"}
        (field,) = {html.unescape(name) for name, _ in radios}
        unsure = await site.post("/write", {**fields, field: ""})
        assert "This is not published yet." in unsure.text
        look = (await site.post("/write", {**fields, field: other.id, "act": "preview"})).text
        assert f'value="{other.id}" checked' in look
        assert (await site.post("/write", {**fields, field: other.id})).status_code == 303
        (post,) = posts(site)
        assert post["text"] == f'hi [@Anna "A"]({other.id})'
        assert post["reply"] == {root: anna.id}
        await site.post("/write", {"text": '@Anna "A"', field: "nobody"})
        assert posts(site)[-1] == {"type": "post", "text": '@Anna "A"'}

    visit(scene)


def test_a_resubmitted_form_mentions_nobody_twice(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        await meet(site, (writer(1), "Anna"))
        fields = {"text": "hi @Anna", "since": "1"}
        for once in ("one", "two"):
            sent = await site.post("/write", {**fields, "once": once})
            assert sent.status_code == 303
        assert len(posts(site)) == 1

    visit(scene)
