"""The definition of an experiment: a name, bounded parameters, and a module that runs it.

This module needs none of the lab's libraries, so that help works without them. Invalid parameters
are refused before anything runs.
"""

import hashlib
import importlib
from collections.abc import Mapping, Sequence

import msgspec

from lichen.feed.canonical import JsonValue, encode_compact
from lichen.version import __version__

Value = int | float | str
Values = Mapping[str, Value]
Measured = bool | int | float | str | list[int] | None
ResultRow = dict[str, Measured]
"""What one line of a result holds."""


class ParameterError(ValueError):
    """Parameters with which no run is possible."""


class Parameter(msgspec.Struct, frozen=True):
    """A parameter of an experiment, with the type of its default."""

    name: str
    default: Value
    words: str
    low: float = 0.0
    high: float = float("inf")
    choices: tuple[str, ...] = ()

    @property
    def flag(self) -> str:
        """The command-line option."""
        return "--" + self.name.replace("_", "-")

    def parse(self, text: str) -> Value:
        """Parse a value. Raises ``ParameterError``."""
        if self.choices:
            if text not in self.choices:
                known = ", ".join(self.choices)
                raise ParameterError(f"{self.flag} is one of {known}, not {text}")
            return text
        try:
            value: Value = int(text) if isinstance(self.default, int) else float(text)
        except ValueError:
            kind = "a whole number" if isinstance(self.default, int) else "a number"
            raise ParameterError(f"{self.flag} is {kind}, not {text}") from None
        if not self.low <= float(value) <= self.high:
            raise ParameterError(
                f"{self.flag} lies between {self.low:g} and {self.high:g}, not {text}"
            )
        return value


class Experiment(msgspec.Struct, frozen=True):
    """One experiment. Its module has ``run(seed, values) -> rows``."""

    name: str
    title: str
    module: str
    parameters: tuple[Parameter, ...]
    is_illustration: bool = False
    """Whether a run is shown as a picture and a summary, instead of a table."""

    @property
    def size(self) -> Parameter:
        """The parameter that sets the size of a run, which is the first."""
        return self.parameters[0]

    def values(self, given: Values) -> dict[str, Value]:
        """Return every parameter's value, defaults where nothing was given."""
        return {
            parameter.name: given.get(parameter.name, parameter.default)
            for parameter in self.parameters
        }


class Run(msgspec.Struct, frozen=True):
    """One run of an experiment, with its parameters and results."""

    experiment: str
    version: str
    seed: int
    parameters: dict[str, Value]
    results: list[ResultRow]
    hash: str
    """A hash of the other fields, equal on every machine for the same seed and parameters."""

    @property
    def key(self) -> str:
        """The key that identifies this run by its inputs."""
        return run_key(self.experiment, self.seed, self.parameters, self.version)

    def line(self) -> str:
        """Return the run as one line of JSON."""
        return encode_compact(msgspec.to_builtins(self))


def run_key(experiment: str, seed: int, parameters: Values, version: str = __version__) -> str:
    """Return the key of a run, by which finished runs are recognised."""
    sorted_parameters: JsonValue = dict(sorted(parameters.items()))
    return encode_compact([experiment, version, seed, sorted_parameters])


def perform(experiment: Experiment, seed: int, parameters: Values) -> Run:
    """Run an experiment once. Raises ``ParameterError``. Needs the libraries of the lab."""
    module = importlib.import_module(experiment.module)
    values = experiment.values(parameters)
    rows: Sequence[ResultRow] = module.run(seed, values)
    plain = msgspec.to_builtins([experiment.name, __version__, seed, values, list(rows)])
    digest = hashlib.blake2b(encode_compact(plain).encode(), digest_size=16).hexdigest()
    return Run(experiment.name, __version__, seed, values, list(rows), digest)


RUNS_MAX = 100_000
"""More runs would take days, and are probably a typing error."""


def parse_seeds(text: str) -> list[int]:
    """Read seeds such as ``7``, ``1-20`` or ``1,2,5-9``. Raises ``ParameterError``."""
    seeds: list[int] = []
    for part in text.split(","):
        first, _dash, last = part.partition("-")
        if not first.isdecimal() or (_dash and not last.isdecimal()):
            raise ParameterError(f"seeds are whole numbers such as 7, 1-20 or 1,2,5-9, not {text}")
        end = int(last) if _dash else int(first)
        if not 0 <= end - int(first) < RUNS_MAX:
            raise ParameterError(f"{part} is not a range of at most {RUNS_MAX} seeds")
        seeds += range(int(first), end + 1)
    return list(dict.fromkeys(seeds))
