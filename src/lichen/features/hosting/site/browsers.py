"""Recognises the browsers inside other apps, whose cookies no other browser has.

Somebody who asks to join a circle at a host's site is known only by a cookie. If they do that in
the window of a messenger or QR scanner, they may lose it, so the site's pages advise them to use
their usual browser.

Many such browsers do not say what they are, among them that of the iPhone's scanner. So this only
decides how urgently a page gives its advice.
"""

import re

_names_app = re.compile(
    r"; wv\)|\b(?:FBAN|FBAV|FB_IAB|GSA|Line|WAiOS|WA4A)/"
    r"|Instagram|KAKAOTALK|LinkedInApp|MicroMessenger|musical_ly|Snapchat|Telegram|Viber"
).search
"""Finds the mark of Android's WebView (``wv``), or the name that an app adds."""
_names_ios = re.compile(r"\((?:iPhone|iPad)").search


def is_in_app(user_agent: str) -> bool:
    """Return whether a header ``User-Agent`` seems to be that of a browser inside another app."""
    # On iOS, whole browsers name Safari, and the web view that apps embed does not.
    is_ios_view = bool(_names_ios(user_agent)) and "Safari/" not in user_agent
    return is_ios_view or bool(_names_app(user_agent))
