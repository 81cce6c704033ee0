"""Which language is chosen."""

import runpy
import shutil
from pathlib import Path

import pytest

from lichen.words import choose_language, language_of_environment, languages


@pytest.mark.parametrize(
    ("header", "language"),
    [
        ("", "en"),
        ("de", "de"),
        ("de-AT,de;q=0.9,en;q=0.8", "de"),
        ("en-GB,en;q=0.9,de;q=0.8", "en"),
        ("zz,en;q=0.5,de;q=0.6", "de"),
        ("DE", "de"),
        ("zz, zy", "en"),
        ("pt-BR,en;q=0.8", "pt"),
        ("es-419", "es"),
        ("ar-EG,fr;q=0.9", "ar"),
        ("*", "en"),
        ("de;q=0", "en"),
        ("de; q=0.5 , en;q=0.4", "de"),
        ("de;q=nan,en", "en"),
        ("de;q=9,en;q=1", "en"),
        ("de;q=x", "en"),
        ("en-XA", "pseudo"),
        ("deutsch", "en"),
        ("x," * 2000 + "de", "en"),
    ],
)
def test_header_of_a_browser(header: str, language: str) -> None:
    assert choose_language(header) == language


@pytest.mark.parametrize(
    ("variables", "language"),
    [
        ({}, "en"),
        ({"LANG": "de_DE.UTF-8"}, "de"),
        ({"LANG": "C.UTF-8"}, "en"),
        ({"LANG": "de_DE@euro", "LC_MESSAGES": "en_GB"}, "en"),
        ({"LC_ALL": "de_AT", "LANG": "en_US"}, "de"),
        ({"LANGUAGE": "zz:de:en", "LANG": "en_US"}, "de"),
        ({"LANGUAGE": "", "LANG": "de"}, "de"),
        ({"LICHEN_LANGUAGE": "en", "LANG": "de_DE.UTF-8"}, "en"),
        ({"LICHEN_LANGUAGE": "pseudo"}, "pseudo"),
        ({"LICHEN_LANGUAGE": "zz", "LANG": "de"}, "de"),
        ({"LANG": "pt_BR.UTF-8"}, "pt"),
        ({"LANG": "fr_CA.UTF-8"}, "fr"),
    ],
)
def test_variables_of_a_terminal(variables: dict[str, str], language: str) -> None:
    assert language_of_environment(variables) == language


def test_a_catalogue_is_all_that_a_language_needs(tmp_path: Path) -> None:
    header_of = runpy.run_path(str(Path(__file__).with_name("collect.py")))["header_of"]
    (tmp_path / "locale").mkdir()
    for code in ("he", "pt", "pt_PT"):
        (tmp_path / "locale" / f"{code}.po").write_text(header_of(code), "utf-8")
    namespace = runpy.run_path(shutil.copy(languages.__file__, tmp_path))
    assert namespace["LANGUAGES"]["pt_PT"] == "Português (Portugal)"
    assert namespace["RIGHT_TO_LEFT"] == {"he"}
    chosen = map(namespace["choose_language"], ("he-IL", "pt-PT", "pt-BR", "de"))
    assert list(chosen) == ["he", "pt_PT", "pt", "en"]
