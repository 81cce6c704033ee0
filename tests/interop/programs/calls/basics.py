"""The calls that show that both servers hold the same."""

from comparison import Call
from same_log import BLOB, ROOT

CALLS = [
    Call("whoami"),
    Call("createLogStream"),
    Call("get", ROOT),
    Call("blobs.get", BLOB),
]
