"""All 16 functions of ssb-chess-data-access, the data layer of ssb-chess."""

from typing import Any

from comparison import Call
from same_log import FAR, FRIEND, GAME, ME

MOVE = {"type": "chess_move", "root": GAME, "ply": 2, "orig": "e7", "dest": "e5"}


def something(answer: Any) -> Any:
    assert answer
    return answer


def chess(name: str, *args: object, **more: Any) -> Call:
    return Call(f"chess.{name}", *args, **{"view": something, **more})


CALLS = [
    chess("whoAmI"),
    chess("getInviteMessage", GAME),
    chess("allGameMessages", GAME, False),
    chess("allGameMessages", GAME, True, after=5, arriving=[MOVE], take=6),
    chess("orderedChessStatusMessages", False, 0),
    chess("orderedChessStatusMessages", True, 0, take=4),
    chess("chessInviteMessages", False),
    chess("chessInviteMessages", True, take=3),
    chess("chessInviteAcceptMessages", True, take=2),
    chess("chessEndMessages", False, True, 0),
    chess("chessMessagesForPlayerGames", ME, {"live": False}),
    chess("chessMessagesForPlayerGames", ME, {"since": 0}, take=4),
    chess("chessMessagesForOtherPlayersGames", ME, {"since": 0}, take=1),
    chess("follows", ME, False),
    chess("followedBy", FAR, False),
    chess("getPlayerDisplayName", FRIEND),
    chess("getLatestAboutMsgIds", ME),
    chess("aboutSelfChangesUserIds", 0, take=2),
    chess("publishPublicChessMessage", MOVE, view=lambda m: m["value"]["content"], changes=True),
    chess(
        "publishPrivateChessMessage",
        {"type": "chess_chat", "root": GAME, "msg": "Good game", "recps": [ME, FRIEND]},
        [ME, FRIEND],
        view=lambda m: (len(m["value"]["content"]), m["value"]["content"][-4:]),
        changes=True,
    ),
]
