"""Fail on a line such as ``a, b = x, y`` that could be two. ``make lint`` runs this."""

import ast
import sys
from collections.abc import Iterator
from pathlib import Path


def contains(node: ast.AST, *kinds: type[ast.AST]) -> bool:
    return any(isinstance(child, kinds) for child in ast.walk(node))


def must_be_one_step(targets: ast.Tuple, values: ast.Tuple) -> bool:
    """Return whether separate assignments could give another result."""
    if contains(values, ast.Await) or any(
        isinstance(element, ast.Starred) for element in values.elts
    ):
        return True
    written = {
        ast.unparse(target)
        for target in ast.walk(targets)
        if isinstance(getattr(target, "ctx", None), ast.Store)
    }
    if any(ast.unparse(node) in written for node in ast.walk(values)):
        return True
    return any(
        contains(target, ast.Attribute, ast.Subscript) and contains(later, ast.Call)
        for number, target in enumerate(targets.elts)
        for later in values.elts[number + 1 :]
    )


def statements(node: ast.AST) -> Iterator[ast.AST]:
    """Walk a tree without its expressions, which are most of it."""
    for block in ("body", "handlers", "cases", "orelse", "finalbody"):
        for statement in getattr(node, block, ()):
            yield statement
            yield from statements(statement)


def divisible_lines(source: str) -> Iterator[int]:
    """Yield the lines with several assignments that are independent of each other."""
    for node in statements(ast.parse(source)):
        match node:
            case ast.Assign(targets=[ast.Tuple() as targets, *_], value=ast.Tuple() as values):
                if not must_be_one_step(targets, values):
                    yield node.lineno


if __name__ == "__main__":
    problems = [
        f"{file}:{line}: write one assignment a line"
        for folder in sys.argv[1:]
        for file in sorted(Path(folder).rglob("*.py"))
        for line in divisible_lines(file.read_text("utf-8"))
    ]
    sys.exit("\n".join(problems) or None)
