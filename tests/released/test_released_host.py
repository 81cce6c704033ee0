"""A host that runs f7ebb7a9 from the saved archives, with a phone and a current laptop."""

from pathlib import Path

import hosted_phone
from ports import reserve_port
from releases import Release, segment_of
from replay import Machine, until

from lichen.apps.circles import api as circles
from street import Street, sync


def test_a_phone_at_the_released_host_talks_to_a_current_laptop(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        hosted_phone.reserve_site_port(machine)
        street = Street(machine)
        host = street.add("host", Release("f7ebb7a9"), has_web=True)
        laptop = street.add("laptop")
        host.client.call("social.setProfile", {"name": "Hana"})
        circle_id = host.call(circles.Create("Lane", private=True, people=[laptop.id])).id
        street.sync()
        laptop.client.call("groups.acceptCircle", {"circle": "Lane"})
        until(lambda: laptop.call(circles.GetCircle(circle_id)).role == "member")

        machine.outputs("host", ["host", "start", *hosted_phone.ADDRESS.split()])
        poster = host.client.call("poster.make", circle_id)
        phone = hosted_phone.Phone(machine)
        phone.ask_to_join(poster["host_link"], "Pia")
        (request,) = until(lambda: host.client.call("poster.requests", circle_id))
        host.client.call("poster.admit", circle_id, [request["feed"]], {"shareHistory": True})

        (group,) = laptop.client.call("groups.list")
        chat_path = f"/groups/{segment_of(group['root'])}"
        laptop.client.call("groups.write", {"group": group["id"], "text": "From the laptop"})
        phone.wait_for(chat_path, "From the laptop")
        phone.read(chat_path, {"text": "From the phone"})
        chat = {"group": group["id"]}
        until(lambda: "From the phone" in str([*laptop.client.source("groups.threads", chat)]))


def test_a_laptop_goes_back_after_joining_by_a_wifi_poster(tmp_path: Path) -> None:
    """The release cannot dial a site on a Wi-Fi, so it needs the address of the host's peer."""
    with Machine(tmp_path) as machine:
        machine.environment["RELEASED_WIFI"] = "1"
        machine.environment["LICHEN_ALLOW_LOOPBACK"] = "1"
        host = Street(machine).add("host")
        laptop = Street(machine).add("laptop")
        host.client.call("social.setProfile", {"name": "Hana"})
        circle_id = host.call(circles.Create("Lane", private=True)).id
        host.client.call("lichen.hostOnWifi", {"port": machine.enter_context(reserve_port())})
        link = host.client.call("poster.make", circle_id)["host_link"]
        laptop.client.call("poster.ask", link, {"name": "Dan"})
        until(lambda: host.client.call("poster.requests", circle_id))
        host.client.call("poster.admit", circle_id, [laptop.id], {"shareHistory": True})
        until(lambda: not laptop.client.call("poster.waiting"))
        (group,) = host.client.call("groups.list")

        def talk(text: str) -> None:
            for writer, reader in (host, laptop), (laptop, host):
                key = writer.publish({"type": "post", "text": text, "recps": [group["id"]]})
                sync(writer, reader)
                until(lambda reader=reader, key=key: text in str(reader.content(key)))

        talk("Before going back")
        laptop.close()
        (tmp_path / "laptop" / "config.toml").write_text('lan = "off"')
        machine.outputs("laptop", ["lan", "circles"])
        laptop.start(Release("f7ebb7a9"))
        laptop.client.call("conn.connect", host.address)
        talk("After going back")

        laptop.client.call("conn.forget", host.address)
        laptop.close()
        laptop.start(None)
        talk("After the second update")
