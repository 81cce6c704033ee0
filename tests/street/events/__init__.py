"""The events of a life. Each is one function, registered with the arguments that it can take."""

from events import circle, deadlines, deputies, examples, hosts, keys, machines, quarrels
from events.registry import EVENTS

__all__ = [
    "EVENTS",
    "circle",
    "deadlines",
    "deputies",
    "examples",
    "hosts",
    "keys",
    "machines",
    "quarrels",
]
