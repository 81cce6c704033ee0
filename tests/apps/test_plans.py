"""No query scans a whole table: every query in the source is checked with SQLite's planner.

The texts are found in the source itself, so that no query is forgotten. What stands in the braces
of an f-string has to be told here.
"""

import ast
from collections.abc import Iterator
from pathlib import Path

import apsw
import pytest

import lichen
from lichen.apps import all_apps
from lichen.apps.market.offers.queries import _WITHHELD
from lichen.features import load_features
from lichen.node.interface.app import private_views_of, views_of
from lichen.store.log import LOG_SCHEMA
from lichen.store.log.reader import _BY_KEY, _COLUMNS

SOURCE = Path(lichen.__file__).parent
VIEW_PATHS: tuple[str, ...] = (
    "apps",
    "appkit",
    "sdk",
    "store/views/queries.py",
    "store/views/order.py",
    "store/views/groups.py",
    "store/views/statements.py",
)
VIEW_PATHS += ("store/views/base.py", "store/current_log.py", "node/private/messages.py")
VIEW_PATHS += ("features/recovery/shares.py",)
LOG_PATHS = ("store/log/reader.py",)
FILLINGS = {
    "_direction(page)": "DESC",
    "direction": "DESC",
    "order": "DESC",
    "marks": "?,?",
    "condition": "NOT IN",
    "_COLUMNS": _COLUMNS,
    "where": f"WHERE {_BY_KEY}",
    "_BY_KEY": _BY_KEY,
    "sieve": "AND instr(data, ?)",
    "'>' if channels else '>='": ">=",
    "rank": "0",
    "table": "search",
    "self.name": "circles",
    "self.table": "search",
    "source": "search_times t WHERE t.received_no BETWEEN :bottom AND :top",
    "'search.rowid' if has_words else 't.received_no'": "t.received_no",
}
"""Values for the placeholders in queries."""
WHOLE = {
    "SELECT source, target, value, sequence FROM contacts": "the whole graph is asked for",
    "SELECT type, block FROM message_types"
    " WHERE block IN (SELECT value FROM json_each(?))": "once when a feed is removed",
    "SELECT group_id FROM group_keys_used": "the owner is in few groups",
    "SELECT feed FROM forks JOIN feeds USING (feed_no)": "forks are few",
    "SELECT feed, first, last, source FROM unaudited JOIN feeds USING (feed_no)"
    " ORDER BY feed_no, first": "read once",
    "SELECT ifnull(max(received_no), 0) FROM messages": "one row at the end of the table",
    "SELECT 1 FROM search_times LIMIT 1": "it stops at the first row",
    " ".join(_WITHHELD.split()): "once for a search, and only the offers of the owner's circles",
}
"""Queries that may scan a table, each with its reason. The feeds are scanned once, at opening."""
ONCE = "SELECT feed_no, feed, format, (SELECT max(sequence)"


def queries(*paths: str) -> Iterator[tuple[str, str]]:
    """Yield the location and text of each query."""
    for path in paths:
        target = SOURCE / path
        for file in sorted(target.rglob("*.py")) if target.is_dir() else [target]:
            source = file.read_text()
            if "SELECT" not in source and "WITH" not in source:
                continue
            tree = ast.parse(source)
            inner = {
                id(part)
                for node in ast.walk(tree)
                if isinstance(node, ast.JoinedStr)
                for part in node.values
            }
            for node in ast.walk(tree):
                text = None if id(node) in inner else text_of(node)
                if text is not None and text.lstrip().startswith(("SELECT ", "WITH ")):
                    name = f"{file.relative_to(SOURCE)}:{getattr(node, 'lineno', 0)}"
                    yield name, " ".join(text.split())


def text_of(node: ast.AST) -> str | None:
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return node.value
    if not isinstance(node, ast.JoinedStr):
        return None
    return "".join(
        str(part.value)
        if isinstance(part, ast.Constant)
        else FILLINGS.get(ast.unparse(part.value), "?told-nowhere?")
        if isinstance(part, ast.FormattedValue)
        else ""
        for part in node.values
    )


@pytest.fixture(scope="module")
def views() -> apsw.Connection:
    db = apsw.Connection(":memory:")
    # A private view may have the schema of a public one.
    views = [*views_of(all_apps()), *private_views_of([*load_features(), *all_apps()])]
    for schema in {view.schema for view in views}:
        db.execute(schema)
    return db


@pytest.fixture(scope="module")
def log() -> apsw.Connection:
    db = apsw.Connection(":memory:")
    for step in LOG_SCHEMA.steps:
        db.execute(step)
    return db


def walks(db: apsw.Connection, sql: str) -> list[str]:
    """Return the steps of a plan that scan a whole table or index."""
    steps = [str(row[3]) for row in db.execute(f"EXPLAIN QUERY PLAN {sql}", apsw._null_bindings)]
    return [
        step
        for step in steps
        # Scans of json_each, of an FTS index and of subqueries are bounded by the query's
        # arguments.
        if step.startswith("SCAN")
        and "VIRTUAL TABLE" not in step
        and not step.startswith(("SCAN CONSTANT ROW", "SCAN (subquery"))
    ]


def found(paths: tuple[str, ...]) -> list[tuple[str, str]]:
    return list(queries(*paths))


@pytest.mark.parametrize(("place", "sql"), found(VIEW_PATHS), ids=lambda text: text[:40])
def test_views_are_asked_by_index(views: apsw.Connection, place: str, sql: str) -> None:
    assert walks(views, sql) == [] or sql in WHOLE, f"{place}: {sql}"


@pytest.mark.parametrize(("place", "sql"), found(LOG_PATHS), ids=lambda text: text[:40])
def test_log_is_asked_by_index(log: apsw.Connection, place: str, sql: str) -> None:
    is_whole = sql in WHOLE or sql.startswith(ONCE)
    assert walks(log, sql) == [] or is_whole, f"{place}: {sql}"


def test_all_queries_are_found() -> None:
    assert len(found(VIEW_PATHS)) > 25
    assert len(found(LOG_PATHS)) > 8


def test_walk_is_noticed(views: apsw.Connection) -> None:
    assert walks(views, "SELECT count(*) FROM links WHERE rel = 'root'")
    assert walks(views, "SELECT received_no FROM messages ORDER BY received_no")
    assert not walks(views, "SELECT received_no FROM messages WHERE type = 'post'")
