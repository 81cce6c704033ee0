"""Every kind of invite is found in what people really paste."""

import json
import textwrap
from base64 import b64encode
from collections.abc import Callable
from hashlib import blake2b
from pathlib import Path
from urllib.parse import urlencode

import pytest
from damaged_links import damaged
from nacl.bindings import crypto_secretbox_easy

from lichen.feed import invites
from lichen.feed.identity import generate_identity
from lichen.feed.invites import Flaw, PeerAddress, parse_invite
from lichen.feed.message import MsgId
from lichen.feed.rooms import (
    alias_claim,
    encode_signature,
    is_signed,
    sign_in_claim,
    tunnel_address,
)
from lichen.feed.short_links import ShortLink, SiteLink, box_link, parse_site_name

MEMBER = generate_identity(b"m" * 32)
HOST = generate_identity(b"r" * 32).id
SEED = bytes(range(200, 232))
SEED_TEXT = b64encode(SEED).decode()
SERVER = PeerAddress(f"net:room.example.net:8008~shs:{HOST[1:45]}", HOST)
TUNNEL = PeerAddress(tunnel_address(HOST, MEMBER.id), MEMBER.id)
LINK = "https://room.example/join?token=39c0ac1850ec9af14f1bb73_39c0Ac1850eC9af14f1bb73"
FRIEND = invites.FriendLink(TUNNEL, SEED, SERVER, LINK, "Zoë & co", "See you (soon): 1+1!")
CIRCLE = invites.LinkedCircle(
    MsgId(f"%{'+' * 42}A=.sha256"), HOST, f"%{'/' * 42}A=.cloaked", "Mill & Lane"
)
INTO_CIRCLE = invites.FriendLink(TUNNEL, SEED, circle=CIRCLE)
ALIAS = {
    "action": "consume-alias",
    "alias": "anna",
    "userId": MEMBER.id,
    "multiserverAddress": SERVER.address,
    "signature": encode_signature(MEMBER.sign(alias_claim(HOST, MEMBER.id, "anna"))),
}


def uri(**fields: str) -> str:
    return f"ssb:experimental?{urlencode(fields)}"


KINDS = {
    f"room.example.net:8008:{HOST}~{SEED_TEXT}": invites.PubInvite(SERVER, SEED),
    f"{SERVER.address}:{SEED_TEXT}#hint": invites.PubInvite(SERVER, SEED),
    f"{SERVER.address}:{invites.ROOM_SEED}": invites.OpenRoom(SERVER),
    SERVER.address: SERVER,
    TUNNEL.address: TUNNEL,
    LINK: invites.WebLink(LINK),
    "https://anna.room.example": invites.WebLink("https://anna.room.example"),
    uri(action="claim-http-invite", invite="c0de", postTo=LINK): invites.RoomInvite("c0de", LINK),
    uri(action="start-http-auth", sid=HOST, sc=SEED_TEXT): invites.SignIn(HOST, SEED_TEXT),
    uri(**ALIAS): invites.Alias("anna", MEMBER.id, SERVER),
    invites.encode_friend_link(FRIEND): FRIEND,
    invites.encode_friend_link(INTO_CIRCLE): INTO_CIRCLE,
}
DRESSES: dict[str, Callable[[str], str]] = {
    "bare": str,
    "quotes": "\ufeff“{}”\r\n".format,
    "sentence": "Hi, at 10:30 use this: {}. Don't wait!".format,
    "numbers": "{} 2 days only".format,
    "capitals": "{} THANKS".format,
    "time": "{} 10:30".format,
    "closed": "'{}' B2B".format,
    "bold": "**{}**".format,
    "other scripts": "{}\u061f\u300d\u3002".format,
    "ellipsis": "{}…".format,
    "invisible": lambda text: f"\u2067{text[:20]}\u00ad\u200b{text[20:]}\u2069",
    "sender": "{}\nanna@example.org".format,
    "markdown": "[join]({}) please".format,
    "signature": "{}\nAnna\n--\nhttps://blog.example".format,
    "mail": lambda text: "Here:\r\n> " + "\r\n> ".join(textwrap.wrap(text, 60)) + "\r\nBye",
}


@pytest.mark.parametrize("dress", DRESSES)
def test_every_kind_is_found(dress: str) -> None:
    assert [parse_invite(DRESSES[dress](text)) for text in KINDS] == list(KINDS.values())


def test_a_code_may_be_in_italics() -> None:
    pub = f"{SERVER.address}:{SEED_TEXT}"
    assert parse_invite(f"_{pub}_") == KINDS[f"{pub}#hint"]
    assert parse_invite(f"_{invites.encode_friend_link(FRIEND)}_") == FRIEND
    assert parse_invite(f"_{LINK}_") == invites.WebLink(f"{LINK}_"), "a token may end like this"


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "windows-1252"])
def test_files_in_any_encoding(encoding: str) -> None:
    data = f"Grüße\r\n{invites.encode_friend_link(FRIEND)}\r\n".encode(encoding)
    assert parse_invite(invites.text_of_file(data)) == FRIEND


SHORT = ShortLink("https://room.example:8443", box_link("ssb:any")[0])


def test_a_short_link_survives_messengers() -> None:
    text = SHORT.text
    texts = [dress(text) for dress in DRESSES.values()]
    texts += [f"{text[:at]}\r\n> {text[at:]} see you" for at in range(len(text))]
    texts += [text.upper(), text.replace("#", "%23"), text.replace("#", "?fbclid=a1#")]
    texts += [text.replace("#", "#\u200b"), f"_{text}_", f"{text.partition('#')[0]} or {text}"]
    assert {parse_invite(text) for text in texts} == {SHORT}


def test_a_short_link_survives_damage_and_typing() -> None:
    origin = SHORT.website
    path = SHORT.text.removeprefix(SHORT.website)
    assert {parse_invite(origin + variant) for variant in damaged(path)} == {SHORT}
    assert parse_invite(SHORT.text.replace(":8443", ".:8443").replace("#", "/%2523")) == SHORT
    link = ShortLink("https://room.example", "bliolib234567acdefghjkmnpq")
    typed = link.text.replace("example", "example:443").replace("bliolib", "8110118")
    assert parse_invite(typed) == link


@pytest.mark.parametrize(
    "link",
    [
        f"/sign-in/{'0f' * 16}",
        f"/move-here/{'0f' * 16}",
    ],
)
def test_the_link_of_a_host_is_for_a_browser(link: str) -> None:
    texts = (f"https://ana.example{link}", f"Join at ANA.EXAMPLE{link.upper()}/.")
    assert {parse_invite(text) for text in texts} == {Flaw.FOR_BROWSER}
    assert parse_invite(f"{texts[0]} or {SHORT.text}") == SHORT
    assert parse_invite(f"{texts[0]} or {LINK}") == invites.WebLink(LINK)


def test_a_short_link_without_its_whole_secret_says_so() -> None:
    text = SHORT.text
    for after in ("", ". Have a nice day with all of this, see you soon"):
        cuts = range(text.index("#"), len(text))
        assert {parse_invite(text[:end] + after) for end in cuts} == {Flaw.NO_SECRET}
    assert parse_invite(text.replace("https", "http")) is Flaw.NOT_HTTPS


def test_a_room_that_knows_the_secret_cannot_exchange_the_link() -> None:
    key = blake2b(SHORT.secret.encode(), digest_size=32, person=b"box").digest()
    true, forged = (
        b64encode(crypto_secretbox_easy(text, bytes(24), key)).decode()
        for text in (b"ssb:any", b"ssb:other")
    )
    assert [SHORT.unbox(boxed) for boxed in (true, forged, "é", "")] == ["ssb:any", "", "", ""]


def test_a_code_is_not_sent_to_a_website_named_before_it() -> None:
    assert parse_invite(f"See https://blog.example/ and use {LINK}") == invites.WebLink(LINK)


def test_the_work_for_a_paste_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    parse = invites.parse_uri
    texts = []
    monkeypatch.setattr(invites, "parse_uri", lambda text: texts.append(text) or parse(text))
    parse_invite("ssb:experimental?action=x& " * 32 + "a" * 15_000 + " a" * 8)
    assert 0 < sum(map(len, texts)) < 300_000


def test_an_invite_is_found_at_the_end_of_a_chat() -> None:
    assert parse_invite("10:30 Anna: hello\n" * 40 + LINK) == invites.WebLink(LINK)


def test_a_friend_link_is_incomplete_wherever_it_is_cut() -> None:
    text = invites.encode_friend_link(FRIEND)
    assert {parse_invite(text[:end]) for end in range(text.index("&"), len(text))} == {
        Flaw.INCOMPLETE
    }


@pytest.mark.parametrize(
    ("text", "flaw"),
    [
        (f"{SERVER.address}:{SEED_TEXT[:30]}", Flaw.INCOMPLETE),
        (f"pub.example:8008:{HOST}~{SEED_TEXT[:30]}", Flaw.INCOMPLETE),
        (uri(**ALIAS | {"alias": "bert"}), Flaw.FORGED),
        (uri(**ALIAS | {"userId": HOST}), Flaw.FORGED),
        (uri(action="start-http-auth", sid=HOST, sc="short"), Flaw.INCOMPLETE),
        (uri(action="claim-http-invite", invite="x", postTo="http://a.example"), Flaw.NOT_HTTPS),
        ("http://room.example/join?invite=x", Flaw.NOT_HTTPS),
        *(
            (invites.encode_friend_link(INTO_CIRCLE).replace(*damage), Flaw.INCOMPLETE)
            for damage in ((".sha256", ""), (".cloaked", ".sha256"), ("creator=", "other="))
        ),
        ("inv:seed,invite,cap,address", Flaw.UNSUPPORTED),
        (f"{TUNNEL.address}:{invites.ROOM_SEED}", Flaw.UNSUPPORTED),
        ("anna", Flaw.UNKNOWN),
    ],
)
def test_flaws(text: str, flaw: Flaw) -> None:
    assert parse_invite(text) is flaw


def test_signatures_are_those_of_ssb_keys() -> None:
    file = Path(__file__).parents[1] / "vectors/discovery/room-signatures.json"
    for case in json.loads(file.read_text("utf-8"))["cases"]:
        member = generate_identity(bytes.fromhex(case["seed_hex"]))
        for claim, signature in (
            (alias_claim(case["room"], member.id, case["alias"]), case["alias_signature"]),
            (
                sign_in_claim(case["room"], member.id, case["sc"], case["cc"]),
                case["http_auth_solution"],
            ),
        ):
            assert encode_signature(member.sign(claim)) == signature
            assert is_signed(claim, member.id, signature[:88].replace("+", "-").replace("/", "_"))


@pytest.mark.parametrize(
    "text",
    [
        "https://ana.example/join/meabcd234567",
        "Join at ANA.EXAMPLE/JOIN/MEABCD234567/. See you",
        "<https://ana.example.:443/join/meab-cd23-4567?fbclid=1>",
        "ana.example/join/ meab cd23 4567",
        "https://ana.example/jo\r\nin/meabcd234567\u200e",
    ],
)
def test_the_poster_of_a_host_is_read_as_it_is_typed(text: str) -> None:
    assert parse_invite(text) == SiteLink("https://ana.example", "meabcd234567")
    assert parse_invite(f"{text} or {SHORT.text}") == SHORT


def test_a_poster_on_a_wifi_is_read() -> None:
    link = SiteLink("https://192.168.1.7:8993", "abcdef234567")
    assert parse_invite(link.text) == link


def test_only_a_host_name_is_the_name_of_a_site() -> None:
    assert parse_site_name(" Ana.Example:8443/\n") == SiteLink("https://ana.example:8443", "")
    assert not any(map(parse_site_name, ("ana", "10.0.0.1", "see ana.example", "a@ana.example")))
