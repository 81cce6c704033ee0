"""Print the ten newest posts of a running server: ``python latest.py [FOLDER]``."""

import sys

from lichen.library import LichenError, blocking

try:
    with blocking.connect(*sys.argv[1:2]) as ssb:
        for post in ssb.messages("post", reverse=True, limit=10, private=True):
            print(post.author[:9], repr(post.text))  # repr: others' text can hold escape codes
except LichenError as error:
    sys.exit(str(error))
