"""Recognises the browsers inside other apps, whose cookies no other browser has.

Many do not say what they are, among them that of the iPhone's scanner. So this only decides how
urgently a page gives its advice.
"""

import re

_names_app = re.compile(
    r"; wv\)|\b(?:FBAN|FBAV|FB_IAB|GSA|Line|WAiOS|WA4A)/"
    r"|Instagram|KAKAOTALK|LinkedInApp|MicroMessenger|musical_ly|Snapchat|Telegram|Viber"
).search
_names_ios = re.compile(r"\((?:iPhone|iPad)").search


def is_in_app(user_agent: str) -> bool:
    """Return whether a browser seems to be a part of another app."""
    is_ios_view = bool(_names_ios(user_agent)) and "Safari/" not in user_agent
    return is_ios_view or bool(_names_app(user_agent))
