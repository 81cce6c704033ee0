# The names of this module. Each comment is a heading of the reference.
# isort: skip_file

# Pages
from lichen.node.interface.page import Page as Page
from lichen.node.interface.page import Visit as Visit
from lichen.node.interface.page import Upload as Upload
from lichen.node.interface.page import Watch as Watch
from lichen.node.interface.page import digest_of as digest_of
from lichen.node.interface.page import everyday as everyday
from lichen.sdk.parts import circle_parts as circle_parts
from lichen.sdk.parts import home_parts as home_parts
from lichen.sdk.parts import agenda_of as agenda_of
from lichen.sdk.parts import faces_in as faces_in

# Answers
from lichen.node.interface.page import Answer as Answer
from lichen.node.interface.page import Download as Download
from lichen.node.interface.page import Moved as Moved
from lichen.node.interface.page import Sent as Sent
from lichen.node.interface.page import Shown as Shown

# Notices
from lichen.node.interface.notices import Notice as Notice
from lichen.node.interface.notices import Urgency as Urgency
from lichen.node.interface.notices import Button as Button

# Paths
from lichen.node.interface.paths import feed_of as feed_of
from lichen.node.interface.paths import message_of as message_of
from lichen.node.interface.paths import segment_of as segment_of
from lichen.sdk.forms import feed_at as feed_at
from lichen.sdk.forms import message_at as message_at
from lichen.sdk.forms import message_in as message_in
from lichen.sdk.forms import number_in as number_in
from lichen.sdk.forms import query_number as query_number

# Messages on pages
from lichen.sdk.entries import Entry as Entry
from lichen.sdk.entries import find_entry as find_entry
from lichen.sdk.entries import read_entry as read_entry
from lichen.sdk.entries import title_of as title_of

# Forms
from lichen.node.attachments.files import FormText as FormText
from lichen.node.attachments.files import attach_files as attach_files
from lichen.sdk.forms import CHOSEN_PREFIX as CHOSEN_PREFIX
from lichen.sdk.forms import chosen_in as chosen_in
from lichen.sdk.mentions import choices_in as choices_in
from lichen.sdk.text_form import FormState as FormState
from lichen.sdk.text_form import TextForm as TextForm
