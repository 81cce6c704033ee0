"""Questions about what is new in b76538dc. Hosting and posters are asked about in stories."""

from typing import Any

from notation import NO_MESSAGE, commands, fill, forms, once, pages

POLLS = ("rota", "corrected", "withdrawn", "replaced", "walk", "left_behind")


def reads() -> list[list[Any]]:
    return [
        *([method] for method in ("lichen.hosting", "lichen.hostedMembers", "poster.waiting")),
        *(["circles.get", f"${name}"] for name in ("club", "pond")),
        *(["circles.minutes", f"${name}"] for name in ("club", "pond")),
        *(["polls.get", f"${name}"] for name in POLLS),
        *once("gatherings.get", id="$walk_gathering"),
        *once("groups.threads", group="$club_group"),
        *once("groups.members", group="$club_group"),
        *forms("social.followsByName", name="ben"),
        *forms("social.locate", id="$reply", private=False),
        *(["social.locate", {"id": key, "private": True}] for key in ("$letter", "$rota")),
        *once("social.locate", id="$after_change", private=True),
        *once("social.locate", id=NO_MESSAGE),
        *forms("poster.show", circle="$club"),
        *forms("poster.requests", circle="$club", withDeclined=True),
    ]


def writes() -> list[list[Any]]:
    """The calls after which the peer may publish by itself come last."""
    shifts = ["2026-07-04 10:00-12:00: 2"]
    return [
        *once("polls.ask", kind="sign-up", title="Till", circle="$lane", options=shifts, weeks=2),
        *forms("polls.change", "body zone", id="$corrected", title="A seat", until="2026-06-28"),
        *once("polls.change", id="$open_date", addDates=["2026-06-22"], dropDates=[0]),
        *once("polls.change", id="$withdrawn", title="Too late"),
        *forms("polls.giveUp", "guest", id="$rota", choices=[1]),
        *forms("polls.withdraw", id="$corrected"),
        *once("polls.takeOver", id="$left_behind"),
        *once("circles.pin", circle="$club", text="Bring a racket"),
        *forms("circles.pin", "text", circle="$club", message="$after_change"),
        *forms("circles.unpin", circle="$lane"),
        *forms("circles.nameDeputy", circle="$club", deputy="$ben"),
        *once("groups.write", group="$club_group", text="Still the second key"),
        *once("circles.removeForGood", circle="$lane", people=["$ben"]),
        *once("circles.continue", circle="$lane"),
        *once("circles.continue", circle="$pond"),
        *once("groups.acceptCircle", circle="Cellar", anyway=False),
    ]


READ_COMMANDS = """
version; help --all; show me; show $post; show $letter; show $rota; show $club; home -n 2
circle show $club; circle minutes $club; poll show $replaced; poll show $withdrawn
radio list; poster show $club; poster waiting; host status; host members; devices site
"""
WRITE_COMMANDS = """
post -m Hello -m Again; reply $post 'I agree'; reply $after_change -m 'So do I'; like $reply
like $reply --undo; edit $edited -m 'Fourth draft'
poll create sign-up Till --circle $club --slot '2026-07-04 10:00-12:00: 2' --weeks 2 --zone UTC
poll change $corrected --title 'A seat' --until 2026-06-28 --yes
poll change $open_date --add-date 2026-06-22 --drop-date 1 --yes; poll give-up $rota 2
poll withdraw $corrected; poll take-over $left_behind; gathering create --poll $closed_date
circle pin $club 'Bring a racket'; circle pin $club --message $after_change; circle unpin $lane
circle deputy $club $ben; circle deputy $lane --none; circle accept Cellar
circle continue $pond --yes; circle remove $club $ben --for-good --yes
"""
PAGES = """
/circles/{club} /circles/{pond}/continue /circles/{club}/members/{ben}/removal /circles/{lane}/pin
/circles/{club}/poster /circles/{club}/poster/print /circles/{club}/requests /gatherings/compose
/questions/{rota} /questions/{rota}/card /questions/{corrected}/change /questions/{replaced}
/gatherings/{walk_gathering} /settings/hosting /welcome/start
"""


def peer_questions(ids: dict[str, Any]) -> dict[str, list[Any]]:
    return {
        "reads": [fill(call, ids) for call in reads()],
        "pages": pages(PAGES, ids, "token"),
        "read commands": commands(READ_COMMANDS, ids),
        "circle write commands": commands(WRITE_COMMANDS, ids),
        "circle writes": [fill(call, ids) for call in writes()],
    }


def server_questions(kind: str, ids: dict[str, Any]) -> dict[str, list[Any]]:
    lines = commands("names; names --reserve sky", ids) if kind == "room" else []
    return {"commands": [[kind, *words] for words in lines], "pages": []}
