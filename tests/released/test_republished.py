"""What 0.5.0 makes of a republication: as a maintainer, as the mirror and as a stranger."""

from pathlib import Path

from releases import Release
from replay import Machine, until

from street import Neighbour, Street

RELEASE = Release("f7ebb7a9")


def commit(machine: Machine, who: Neighbour, url: str, title: str) -> str:
    """Push a new file on top of main; return the commit."""
    name = repr(who)
    if machine.git(name, ".", "ls-remote", url):
        machine.git(name, ".", "clone", "-q", url, title)
    else:
        machine.git(name, ".", "init", "-q", "-b", "main", title)
    (machine.folder / title / title).write_text(title)
    machine.git(name, title, "add", "-A")
    machine.git(name, title, "commit", "-qm", title)
    machine.git(name, title, "push", "-q", url, "main")
    return machine.git(name, title, "rev-parse", "HEAD").strip()


def test_the_release_takes_the_objects_and_moves_no_ref(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        machine.environment["LICHEN_GIT_WAIT"] = "120"
        team = Street(machine)
        ana = team.add("ana")
        ben = team.add("ben")
        mal = team.add("mal", RELEASE)
        url = ana.client.call("git.create", {"name": "notes"})["url"]
        ana.client.call("git.who", {"repo": url, "add": [ben.id, mal.id]})

        def refs_of(who: Neighbour) -> list[str]:
            return machine.git(repr(who), ".", "ls-remote", url, "refs/*").split()

        for who in ana, ben:
            second = commit(machine, who, url, f"by-{who}")
            team.sync()
        assert refs_of(ana) == refs_of(mal) == [second, "refs/heads/main"]
        ana.client.call("git.who", {"repo": url, "remove": [ben.id], "fromNow": True})
        with team.apart(ana):
            assert ana.client.call("git.republish", {"repo": url})["objects"] == 3
            third = commit(machine, mal, url, "by-mal")
        assert refs_of(ana) == refs_of(mal) == [third, "refs/heads/main"]
        assert not mal.client.call("git.who", {"repo": url})["warnings"]

        public = Street(machine)
        mirror = public.add("mirror", RELEASE)
        mirror.publish({"type": "contact", "contact": ben.id, "blocking": True})
        mirror.client.call("mirror.add", {"ids": [ana.id, mal.id]})
        ana.publish({"type": "contact", "contact": mirror.id, "following": True})
        mirror.client.call("conn.connect", ana.address)
        until(lambda: mirror.id in [*ana.client.source("git.sync", {"repo": url})][-1]["holders"])
        lengths = {who.id: who.clock()[who.id] for who in (ana, mal)}
        for who in team.peers:
            who.close()

        machine.environment["LICHEN_GIT_WAIT"] = "0"
        for name, release in ("old", RELEASE), ("new", None):
            stranger = Street(machine).add(name, release)
            stranger.client.call("mirror.add", {"ids": [*lengths]})
            stranger.client.call("conn.connect", mirror.address)
            for feed, length in lengths.items():
                stranger.wait_for(feed, length)
            state = [*stranger.client.source("git.sync", {"repo": url})][-1]
            assert refs_of(stranger) == [third, "refs/heads/main"]
            # The release still asks for Ben's messages.
            assert (state["isComplete"], ben.id in stranger.clock()) == (release is None, False)
