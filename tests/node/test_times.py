"""Parsing typed dates, times and zones."""

import datetime as dt
from importlib.resources import files
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.node.errors import ApiError
from lichen.node.times import local_zone, parse_day, parse_past, parse_time, parse_zone, zones

BERLIN = parse_zone("Europe/Berlin")
NOW = dt.datetime(2026, 10, 14, 12, tzinfo=BERLIN.rules)  # a Wednesday
RULE = "CET-1CEST,M3.5.0,M10.5.0/3"


def in_utc(moment: dt.datetime | None) -> str:
    assert moment is not None
    return f"{moment.astimezone(dt.UTC):%Y-%m-%d %H:%M}"


def cases(table: dict[str, str]) -> list[tuple[str, str]]:
    return [(typed, meant) for meant, listed in table.items() for typed in listed.split("|")]


DAYS = {
    "2026-12-31": "2026-12-31|2026/12/31|20261231|31.12.2026|31. 12. 26|31.12.|31/12/2026"
    "|12/31/2026|31-12-2026|31/12|31 Dec 2026|December 31st, 2026|31. Dezember|31-DEC-2026"
    "|31 de diciembre de 2026|Thu, 31 Dec 2026|quinta-feira, 31 de dezembro|2026年12月31日"
    "|٣١/١٢/٢٠٢٦|٣١ ديسمبر ٢٠٢٦| 2026\u201312\u201331\r\n",
    "2027-02-01": "1.2.2027|01.02.|1er février|2027-2-1",
    "2027-03-03": "03/03/2027|Mar 3|mar 3rd|3 mar|3 März",
    "2028-02-29": "29.2.",
    "2026-10-15": "Tomorrow|mañana|غدًا|thursday|1d",
    "2026-10-28": "2w|in 14 days",
}


@pytest.mark.parametrize(("typed", "meant"), cases(DAYS))
def test_days_are_read(typed: str, meant: str) -> None:
    assert str(parse_day(typed, NOW.date())) == meant


NO_DAYS = {
    "which is the day": "01/02/2026|1-2-2026|3/4",
    "no such day": "30.02.2026|2026-13-01|13/13/2026|31 April|0/5/2026|0000-01-01",
    "not that of 2026-12-31": "Monday 31.12.2026",
    "is not a date": "|soon|26-12-31|5|12h|May 2026|999999999y",
}


@pytest.mark.parametrize(("typed", "cause"), cases(NO_DAYS))
def test_a_refused_day_names_the_cause(typed: str, cause: str) -> None:
    with pytest.raises(ApiError, match=cause):
        parse_day(typed, NOW.date())


TIMES = {
    "2031-05-17 16:30": "2031-05-17 18:30|17.05.2031 18.30|17.5.31, 18:30 Uhr|17 mai 2031 à 18h30"
    "|May 17, 2031 at 6:30 P.M.|5/17/2031 6:30pm|20310517T163000Z|2031-05-17T16:30:00.000Z"
    "|2031-05-17 18:30 GMT+2|2031-05-17 13:30 São Paulo|2031-05-17 22:00+0530"
    "|2031-05-17 12:30 America/New_York",
    "2031-05-17 22:00": "2031-05-17 24:00|2031-05-18 12am|18.5.2031 0h",
    "2026-10-15 10:00": "tomorrow 12pm|morgen um 12 Uhr",
    "2031-10-26 00:30": "2031-10-26 02:30|2031-10-26 02:30 CEST",
    "2031-10-26 01:30": "2031-10-26 02:30+01:00",
    "2031-11-02 06:30": "2031-11-02 01:30 EST|2031-11-02 01:30-05:00",
}


@pytest.mark.parametrize(("typed", "meant"), cases(TIMES))
def test_times_are_read(typed: str, meant: str) -> None:
    assert in_utc(parse_time(typed, BERLIN, NOW)) == meant


@pytest.mark.parametrize(
    ("typed", "meant"),
    [("2:45", "2031-10-26 00:45"), ("2:15", "2031-10-26 01:15"), ("1:00", "2031-10-27 00:00")],
)
def test_a_time_of_day_is_the_next_one_also_when_the_clocks_go_back(typed: str, meant: str) -> None:
    start = parse_time("2031-10-26 02:30", BERLIN, NOW)
    assert in_utc(parse_time(typed, BERLIN, NOW, after=start)) == meant


NO_TIMES = {
    "not a date with a time": "|18:30|2031-05-17|17.05.2031|0001-01-01 00:00|9998-12-31 23:59",
    "time of day does not exist": "2031-05-17 25:00|2031-05-17 18:60|2031-05-17 13pm",
    "which is the day": "01/02/2031 18:00",
    "a start and an end": "2031-05-17 9:00-11:00|17.5.2031 18.00 - 21.00|2031-05-17 10:00-2:00|"
    "2031-05-17 6pm-8|2031-05-17 6:00-8:00|2031-05-17 22:00-02:00|2031-05-17 9:00-11|"
    "2031-05-17 18h-20h",
    "clocks skip": "2031-03-30 02:30",
    "show EDT, not EST": "2031-07-01 18:00 est",
    "no time zone": "2031-05-17 18:00 Atlantis",
}


@pytest.mark.parametrize(("typed", "cause"), cases(NO_TIMES))
def test_a_refused_time_names_the_cause(typed: str, cause: str) -> None:
    with pytest.raises(ApiError, match=cause):
        parse_time(typed, BERLIN, NOW)


ZONES = {
    "16:00 Etc/GMT-2": "GMT+2|utc +02:00|+2|+0200|(GMT+02:00)|Etc/GMT-2",
    "21:00 Etc/GMT+3": "UTC-3|UTC\u22123|-03|gmt-3h",
    "12:30 Asia/Kolkata": "+05:30|UTC+5.5|GMT+530|kolkata",
    "18:00 UTC": "utc|Z|GMT+0",
    "16:00 CET": f"CET|cest|MESZ|{RULE}",
    "21:00 America/Sao_Paulo": "São Paulo|SA\u0303O PAULO|america/são paulo|sao-paulo|BRT",
    "22:00 America/New_York": " new york|EDT|ET|Nueva York",
    "17:00 Europe/Lisbon": "Lissabon|Lisboa|لشبونة",
    "20:30 America/St_Johns": "St. John's|UTC-2:30",
    "16:43 UTC": "+01:17",
}


@pytest.mark.parametrize(("typed", "meant"), cases(ZONES))
def test_zones_are_read_and_have_a_name_in_the_database(typed: str, meant: str) -> None:
    zone = parse_zone(typed)
    moment = parse_time("2031-07-01 18:00", zone, NOW)
    assert f"{in_utc(moment)[11:]} {zones.database_name(zone, moment)}" == meant
    assert parse_zone(zone.name).name == zone.name


NO_ZONES = {
    "several time zones": "IST|CST",
    "no time zone": "|GMT+15|2|CET+1|../etc/passwd|CET-1CEST,M13.1.0,M1.1.0",
}


@pytest.mark.parametrize(("typed", "cause"), cases(NO_ZONES))
def test_a_refused_zone_names_the_cause(typed: str, cause: str) -> None:
    with pytest.raises(ApiError, match=cause):
        parse_zone(typed)


VARIABLES = {
    "17:00 16:00": f"{RULE}|:Europe/Berlin|/usr/share/zoneinfo/Europe/Berlin",
    "20:00 20:00": "GMT+2|<-02>2",
    "12:30 12:30": "IST-5:30",
    "23:00 22:00": "XST5XDT",
    "18:00 18:00": "|UTC0",
}


def winter_and_summer() -> str:
    zone = parse_zone(local_zone(is_needed=True).name)  # as a command passes it to the peer
    return " ".join(in_utc(parse_time(f"2031-{n}-1 18:00", zone, NOW))[11:] for n in (1, 7))


@pytest.mark.parametrize(("variable", "meant"), cases(VARIABLES))
def test_tz_is_read_as_posix_says(
    variable: str, meant: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TZ", variable)
    assert winter_and_summer() == meant


@pytest.mark.unix("Windows has no zone file")
def test_a_copied_zone_file_counts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    copy = tmp_path / "localtime"
    copy.write_bytes(files("tzdata").joinpath("zoneinfo/Europe/Berlin").read_bytes())
    monkeypatch.delenv("TZ", raising=False)
    monkeypatch.setattr("lichen.system.clocks.LOCALTIME", copy)
    assert winter_and_summer() == "17:00 16:00"


def test_utc_is_not_assumed_for_an_unknown_tz(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TZ", "Europe/Berlim")
    assert local_zone().name == "UTC"
    with pytest.raises(ApiError, match="Berlim"):
        local_zone(is_needed=True)


PAST = {
    "2025-12-30 23:00": "31.12.|31.12.2025|Dec 31",
    "2026-02-28 23:00": "2026-03|2026/3",
    "2026-10-12 22:00": "gestern|tuesday",
    "2026-10-14 07:00": "3h|3 hours ago|9:00|today 9am|2026-10-14T07Z|2026-10-14 09",
}


@pytest.mark.parametrize(("typed", "meant"), cases(PAST))
def test_the_past_is_read(typed: str, meant: str) -> None:
    assert in_utc(parse_past(typed, NOW)) == meant


PIECES = [*"0129-./:+, TZh²", "2031", "9999", "12", "31", "may", "mon", "pm", "utc", "y", "<", "\0"]


@given(st.lists(st.sampled_from(PIECES)).map("".join) | st.text())
def test_any_text_is_read_or_refused(text: str) -> None:
    for read in (
        lambda: parse_zone(text),
        lambda: parse_day(text, NOW.date()),
        lambda: parse_time(text, BERLIN, NOW, NOW),
        lambda: parse_past(text, NOW),
    ):
        try:
            read()
        except ApiError as error:
            assert error.slug == "usage"  # noqa: PT017 (most texts are refused, not all)


def test_stray_files_of_the_database_are_no_zones(monkeypatch: pytest.MonkeyPatch) -> None:
    listed = {"Europe/Berlin", "Factory", "localtime", "build/etc/localtime"}
    monkeypatch.setattr(zones, "available_timezones", lambda: listed)
    monkeypatch.setattr(zones, "_iana_names", zones._iana_names.__wrapped__)  # without the cache
    assert zones.zone_names() == ["Europe/Berlin", "UTC"]
