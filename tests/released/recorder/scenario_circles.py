"""Adds circles, chats, shares, a move, devices, backups and radio."""

import os
import shutil
from contextlib import closing

import paired_phone
import scenario_apps as earlier
from launcher import DEVICES_PORT
from mock_air import Air
from releases import mark_as_original
from replay import WRITTEN_S, Peer, attempts, until

QUESTIONS = {
    "proposal": ({"rule": "consent", "quorum": 50}, "agree", "abstain"),
    "choice": ({"options": ["Green", "Blue"]}, "Green", "Blue"),
    "date": ({"options": ["2026-06-20 14:00", "2026-06-21"], "zone": "Europe/Berlin"}, 0, 0),
    "pledge": ({"options": ["2", "5"]}, "2", "2"),
    "sign-up": ({"options": ["Saturday: 3", "Sunday: 2"]}, "Saturday", "Sunday"),
    "task": ({}, "needed", "take"),
}
"""For each kind: how it is asked, and what Ben and Cleo answer."""
BEGIN_MOVE = """
import launcher
from lichen.library import blocking

launcher.shift_clock()
with blocking.open_peer("fay") as peer:
    preview = peer.call("lichen.previewMove", {})
    peer.call("lichen.move", {name: preview[name] for name in ("sequence", "digest")})
"""
"""A peer inside a program does not restart, so its move stays in ``handover.json``."""


class Scenario(earlier.Scenario):
    KEPT = (
        *earlier.Scenario.KEPT,
        *("fay-moving", "fay", "anna-lost", "ben-lost"),
        *("stick", "words.txt", "export.jsonl.gz", "clock", "station", "listener"),
    )

    def write(self) -> None:
        super().write()
        self.radio()

    def use_apps(self) -> None:
        super().use_apps()
        self.fay = self.arrive("fay", self.anna)
        self.gus = self.arrive("gus", self.ben)
        self.chats()
        self.circles()
        self.questions()
        self.circles_of_circles()
        self.shares()
        self.move()

    def arrive(self, home: str, follower: Peer) -> Peer:
        peer = self.start(home)
        peer.call("social.setProfile", {"name": home.title()})
        peer.client.follow(self.anna.id)
        follower.client.follow(peer.id)
        until(lambda: peer.id in self.anna.call("friends.hops"))
        peer.client.dial(self.anna.started["addresses"][0])
        self.settle()
        return peer

    def catch_up(self, peer: Peer) -> None:
        """Wait until a peer has Anna's messages."""
        newest = self.anna.call("getVectorClock")[self.anna.id]
        until(lambda: peer.call("getVectorClock").get(self.anna.id, 0) >= newest)
        peer.wait_for_views()

    def copy(self, home: str, to: str) -> None:
        shutil.copytree(self.machine.folder / home, self.machine.folder / to)

    def chats(self) -> None:
        anna = self.anna
        cleo = self.cleo
        do = self.do
        do(anna, "private.write", "chat", people=[cleo.id], text="Tea at tree?")
        self.run(anna, "edit {chat} 'Tea at three?'")
        self.run(cleo, "react {chat} 👍")
        do(cleo, "private.write", "regretted", people=[anna.id], text="Wrong chat")
        self.run(cleo, "delete {regretted}")
        self.run(cleo, "react {group_post} 🌱")
        do(anna, "private.write", people=[self.fay.id], text="Welcome, Fay")
        do(self.gus, "private.write", people=[anna.id], text="You do not know me")

    def found(self, name: str, steward: Peer, *members: Peer) -> None:
        self.do(steward, "circles.create", name, name=name.title())
        for member in members:
            self.do(member, "circles.join", circle=f"${name}")
            self.do(steward, "circles.admit", circle=f"${name}", people=[member.id])

    def circles(self) -> None:
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do
        self.found("lane", anna, ben, cleo)
        do(anna, "circles.change", circle="$lane", name="Mill Lane", quorum=30)
        for peer in (self.fay, self.gus):
            self.catch_up(peer)
            do(peer, "circles.join", circle="$lane")
        self.found("bakers", ben, anna, cleo)
        do(ben, "circles.handOver", circle="$bakers", to=cleo.id)
        do(cleo, "circles.remove", circle="$bakers", people=[ben.id])
        do(ben, "circles.create", "new_bakers", name="New Bakers", continues="$bakers")
        do(anna, "circles.create", "house", name="House", private=True, people=[ben.id])
        do(ben, "groups.accept", group=anna.call("circles.get", self.ids["house"])["group"])
        do(ben, "circles.join", circle="$house")
        until(lambda: anna.call("circles.get", self.ids["house"])["memberCount"] == 2)
        self.run(
            anna, "gathering create Dinner --circle {house} --start 2026-06-12T19:00 --zone UTC"
        )
        self.run(anna, "market account create '50 EUR' --circle {house} --name Kitchen")

    def questions(self) -> None:
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do
        for kind, (options, bens, cleos) in QUESTIONS.items():
            for state in ("open", "closed"):
                name = f"{state}_{kind.replace('-', '_')}"
                question = {
                    "kind": kind,
                    "title": f"The {state} {kind}",
                    "body": "Please *answer*.",
                }
                if name == "closed_sign_up":  # nobody closes it; it ends before a replay begins
                    question["until"] = "2026-06-01 10:30"
                do(anna, "polls.ask", name, circle="$lane", **question, **options)
                do(ben, "polls.answer", id=f"${name}", choices=[bens], reason="It suits me")
                do(cleo, "polls.answer", id=f"${name}", choices=[cleos])
        do(anna, "polls.answer", id="$closed_date", choices=[0], maybe=[1])
        do(anna, "polls.answer", id="$closed_pledge", choices=["2"], companions=[ben.id])
        do(anna, "polls.answer", id="$closed_sign_up", choices=["Sunday"], guest="Grandpa")
        do(cleo, "polls.answer", id="$closed_task", choices=["done"])
        do(cleo, "polls.answer", id="$open_choice", withdraw=True)
        for kind in ("proposal", "choice", "date", "pledge"):
            do(anna, "polls.close", id=f"$closed_{kind}", anyway=True)
        do(anna, "polls.outcome", id="$closed_choice", body="We have green", choices=["Green"])
        do(ben, "polls.answer", id="$closed_pledge", done=True)
        money = {"kind": "pledge", "title": "A stove", "options": ["100"], "unit": "EUR"}
        do(anna, "polls.ask", "house_pledge", circle="$house", **money)
        do(ben, "polls.answer", id="$house_pledge", choices=["100"], amount="40")
        audiences = {"group": {"group": "$group"}, "chat": {"to": [anna.id]}, "public": {}}
        for name, audience in audiences.items():
            do(cleo, "polls.ask", f"{name}_poll", kind="proposal", title="A picnic", **audience)
            do(anna, "polls.answer", id=f"${name}_poll", choices=["agree"])

    def circles_of_circles(self) -> None:
        anna = self.anna
        ben = self.ben
        cleo = self.cleo
        do = self.do
        for name, steward in (("orchard", cleo), ("village", ben), ("valley", anna)):
            self.found(name, steward)
        for delegate, seat, steward, circle in (
            (anna, "$lane", ben, "$village"),
            (cleo, "$orchard", ben, "$village"),
            (ben, "$village", anna, "$valley"),
        ):
            do(delegate, "circles.join", circle=circle, seat=seat)
            do(steward, "circles.admit", circle=circle, everybody=True)
        wide = {"kind": "proposal", "circle": "$village", "countPeople": True}
        for name in ("bridge", "well"):
            do(ben, "polls.ask", name, title=f"A new {name}", **wide)
        do(anna, "polls.passDown", "lane_bridge", id="$bridge")
        do(cleo, "polls.answer", id="$lane_bridge", choices=["agree"])
        do(ben, "polls.ask", "by_seats", kind="proposal", title="A fair", circle="$village")
        for delegate in (anna, cleo):
            do(delegate, "polls.answer", id="$by_seats", choices=["agree"])
        do(ben, "polls.close", id="$by_seats", anyway=True)

    def shares(self) -> None:
        """Anna and Ben give shares. Each begins to come back, and has Cleo's answer."""
        self.run(self.anna, "shares give {ben} {cleo} {fay} --threshold 2 --yes")
        self.run(self.ben, "shares give {anna} {cleo} --yes")
        for owner, count in ((self.anna, 3), (self.ben, 2)):
            self.run(owner, "shares drill")
            for _ in attempts():
                if owner.call("lichen.shares")["given"]["confirmed"] == count:
                    break
            lost = f"{owner.home}-lost"
            ((appeal,),) = self.machine.outputs(lost, ["shares", "ask"])
            self.ids[f"{owner.home}_request"] = appeal["request"]
            answer = self.run(
                self.cleo, f"shares answer {owner.id} --yes <<< '{appeal['request']}'"
            )
            collected = self.machine.command(lost, ["shares", "collect", "<<<", answer["answer"]])
            assert collected["exit"] == 3, collected

    def move(self) -> None:
        """Fay moves. Ben accepts that, and Anna has not decided."""
        self.catch_up(self.fay)
        self.do(self.fay, "bookmarks.set", id="$post")
        self.do(self.fay, "social.setPrivateName", id="$anna", name="Aunt Anna")
        self.do(self.fay, "social.subscribe", channel="garden")
        self.ids["old_fay"] = self.fay.id
        self.stop(self.fay)
        self.machine.python("-c", BEGIN_MOVE)
        assert (self.machine.folder / "fay/next-identity/handover.json").exists()
        self.copy("fay", "fay-moving")
        fay = self.arrive("fay", self.ben)
        until(lambda: self.ben.call("social.moves", fay.id))
        self.run(self.ben, "moves accept {old_fay} {fay}")
        self.stop(fay)

    def this_machine(self) -> None:
        super().this_machine()
        anna = self.anna
        self.ids["session"] = "; ".join(map("=".join, anna.http.cookies.items()))
        self.run(anna, f"devices address --url {paired_phone.HOST} --listen-port {DEVICES_PORT}")
        for name in ("phone", "tablet", "sold_phone"):
            self.run(anna, "devices pair")
            number, self.ids[name] = paired_phone.enter_code(anna, name)
            self.run(anna, f"devices confirm {number}")
        self.run(anna, "devices remove sold_phone")
        modem = "--bitrate 1200 --duty 1 --call N0CALL-7 --baud 9600 --keying-ms 300"
        self.run(anna, f"radio add /dev/no-such-modem {modem}")
        self.run(anna, "radio allow --yes")
        self.run(anna, "storage --per-feed 300MB")
        self.run(anna, "reach introduce --limit 1GB")

    def files(self) -> None:
        ((revealed,),) = self.machine.outputs("anna", ["identity", "words", "--reveal"])
        (self.machine.folder / "words.txt").write_text(" ".join(revealed["words"]))
        (self.machine.folder / "stick").mkdir()
        self.machine.outputs(
            "anna",
            ["identity", "check", "--words", "words.txt"],
            ["identity", "backups", "set", "stick", "--every", "weekly"],
            ["export", "export.jsonl.gz"],
        )
        super().files()

    def radio(self) -> None:
        """Save the frames by which a station's feed reaches a copy of the listener's folder."""
        station = self.start("station")
        self.machine.outputs("listener", ["follow", station.id])
        self.copy("listener", "receiver")
        mark_as_original(self.machine.folder / "receiver")
        receiver = self.start("receiver")

        def has_all() -> bool:
            clocks = [peer.call("getVectorClock") for peer in (station, receiver)]
            return clocks[0][station.id] == clocks[1].get(station.id)

        station.call("lichen.allowRadio", True)
        first = station.client.publish({"type": "post", "text": "The bridge is closed. Grüße 🌱"})
        links = [self.ids[name] for name in ("anna", "ben", "post", "blob", "anna", "station")]
        station.client.publish({"type": "post", "text": " ".join(links), "root": first.key})
        station.call("private.write", {"people": [receiver.id], "text": "We have water"})
        station.call("groups.create", {"name": "Hill"})
        with closing(Air()) as air:
            for peer in (station, receiver):
                # With its real date the folder would look restored, and send nothing for an hour.
                os.utime(self.machine.folder / peer.home / "origin", (WRITTEN_S, WRITTEN_S))
                peer.call("lichen.addRadio", air.setup())
            until(has_all)
            station.client.publish({"type": "post", "text": "News"})
            until(has_all)
            station.call("lichen.addRadio", air.setup(call="N0CALL-7"))
            until(lambda: station.call("lichen.radio")["modems"][0]["state"] == "ready")
            station.client.publish({"type": "post", "text": "With a call sign"})
            until(has_all)
            self.ids["on_air"] = [message.key for message in station.client.feed(station.id)]
            for peer in (station, receiver):
                peer.call("lichen.removeRadio")
                self.stop(peer)
            self.ids["frames"] = [frame.hex() for frame in air.sent]
