"""What a newcomer sees of the questions that were asked before their admission."""

from simulated_circles.peers import Network
from statement_log import DAY_MS

from lichen.apps.circles import api, news


def test_a_question_that_had_ended_is_neither_news_nor_unanswered() -> None:
    network = Network(["Ana", "Ben", "Nora"])
    ana, ben, nora = network.peers.values()
    with network.installed():
        circle = ana.call(api.Create("Mill Lane")).id
        ended, running = (
            ana.call(api.Ask("sign-up", title, options=["Cake"], circle=circle, until=until)).id
            for title, until in [("Ended", "7d"), ("Running", "20d")]
        )
        for peer in ben, nora:
            network.now_ms += 5 * DAY_MS
            ana.follows.add(peer.id)
            peer.follows.add(ana.id)
            network.settle()
            peer.call(api.Join(circle))
            network.settle()
            ana.call(api.Admit(circle, everybody=True))
            network.settle()
        for peer, titles in (ben, {"Ended", "Running"}), (nora, {"Running"}):
            assert {entry.text for entry in news.items(peer, peer.now_ms)} == {"Mill Lane", *titles}
        assert nora.call(api.GetPoll(ended)).unanswered == [ana.id, ben.id]
        assert nora.call(api.GetPoll(running)).unanswered == [ana.id, ben.id, nora.id]
