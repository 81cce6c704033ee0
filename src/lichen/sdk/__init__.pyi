# The names of this module. Each comment is a heading of the reference.
# isort: skip_file

# Declaring an app
from lichen.node.interface.app import App as App
from lichen.node.interface.app import Kind as Kind
from lichen.node.interface.app import NavItem as NavItem
from lichen.node.interface.hooks import Composer as Composer
from lichen.node.interface.hooks import Duty as Duty
from lichen.node.interface.hooks import ActivityItem as ActivityItem
from lichen.node.interface.hooks import AgendaItem as AgendaItem
from lichen.node.interface.hooks import ChatItem as ChatItem
from lichen.node.interface.app import ChatSource as ChatSource
from lichen.node.interface.date_polls import DatePoll as DatePoll
from lichen.node.interface.date_polls import DateOption as DateOption
from lichen.node.later import later as later
from lichen.node.logs import log as log
from lichen.node.runtime.feed_limit import Tie as Tie

# The peer
from lichen.node.interface.peer import Peer as Peer
from lichen.node.interface.peer import Status as Status
from lichen.node.net.blobs import PeerBlobs as PeerBlobs
from lichen.node.interface.replication import Replication as Replication
from lichen.node.interface.storage import Storage as Storage
from lichen.node.interface.push import Push as Push
from lichen.node.interface.push import Subscription as Subscription
from lichen.store.drafts import Drafts as Drafts
from lichen.store.errors import StoreError as StoreError

# Messages and ids
from lichen.feed.canonical import JsonValue as JsonValue
from lichen.feed.message import BlobId as BlobId
from lichen.feed.message import FeedId as FeedId
from lichen.feed.message import MsgId as MsgId
from lichen.feed.refs import RefError as RefError
from lichen.feed.refs import is_blob_id as is_blob_id
from lichen.feed.refs import is_feed_id as is_feed_id
from lichen.feed.refs import is_msg_id as is_msg_id
from lichen.node.runtime.hub import content_of as content_of
from lichen.people.abouts import link_of as link_of
from lichen.store.log import Log as Log
from lichen.store.log import Stored as Stored

# Views
from apsw import Connection as Connection
from lichen.people.network import as_list as as_list
from lichen.people.network import as_marks as as_marks
from lichen.people.rules import believable_ms as believable_ms
from lichen.feed.marks import feed_mark as feed_mark
from lichen.store.views import FoldRow as FoldRow
from lichen.store.views import View as View
from lichen.store.views.queries import EVERYTHING as EVERYTHING
from lichen.store.views.queries import LogPage as LogPage
from lichen.store.views.queries import SqlValue as SqlValue
from lichen.store.views.queries import Views as Views
from lichen.store.views.rows import decode_row as decode_row
from lichen.feed.statements import Statement as Statement
from lichen.node.interface.statements import StatementIndex as StatementIndex
from lichen.node.interface.statements import Statements as Statements

# Methods
from lichen.node.interface.app import Call as Call
from lichen.node.interface.app import answer as answer
from lichen.node.interface.app import duplex as duplex
from lichen.node.interface.app import sink as sink
from lichen.node.interface.app import source as source
from lichen.node.errors import ApiError as ApiError
from lichen.node.tasks import finish as finish
from lichen.node.values import to_json as to_json
from lichen.sdk.checks import check_limit as check_limit
from lichen.sdk.checks import check_message_id as check_message_id
from lichen.sdk.checks import check_size as check_size
from lichen.sdk.entries import message_json as message_json
from lichen.node.interface.methods import method_table as method_table
from lichen.node.interface.requests import CommandToRun as CommandToRun
from lichen.node.interface.requests import Json as Json
from lichen.node.interface.requests import PathToRead as PathToRead
from lichen.node.interface.requests import PathToWrite as PathToWrite
from lichen.node.interface.requests import Published as Published
from lichen.node.interface.requests import Request as Request
from lichen.node.interface.requests import StreamRequest as StreamRequest

# People
from lichen.people.acquaintances import Acquaintance as Acquaintance
from lichen.people.faces import Face as Face
from lichen.people.known import known_people as known_people
from lichen.people.move_claims import MoveClaim as MoveClaim
from lichen.people.move_claims import Succession as Succession
from lichen.people.moves import successions as successions
from lichen.people.moves import successions_around as successions_around
from lichen.people.mutes import Cause as Cause
from lichen.people.names import feeds_named as feeds_named
from lichen.people.names import names_of as names_of
from lichen.people.names import things_named as things_named
from lichen.people.network import BLOCKS as BLOCKS
from lichen.people.network import FOLLOWS as FOLLOWS
from lichen.people.network import SocialNetwork as SocialNetwork
from lichen.people.network import introducers_of as introducers_of
from lichen.people.network import network_of as network_of
from lichen.people.suggestions import people_named as people_named

# Private messages
from lichen.node.interface.delivery_state import Delivery as Delivery
from lichen.node.private.facts import Facts as Facts
from lichen.node.private.facts import FactsView as FactsView
from lichen.node.private.groups import GroupInfo as GroupInfo
from lichen.node.private.groups import Groups as Groups
from lichen.node.private.group_keys import GroupKeys as GroupKeys
from lichen.node.private.group_keys import KeyStatus as KeyStatus
from lichen.feed.group_access import Visibility as Visibility
from lichen.node.private.groups import Invitation as Invitation
from lichen.node.private.messages import Opened as Opened
from lichen.node.private.messages import PrivateMessages as PrivateMessages
from lichen.features.recovery.shares import share_items as share_items
from lichen.sdk.private_senders import cached as cached
from lichen.sdk.private_senders import is_request as is_request
from lichen.sdk.private_senders import is_request_among as is_request_among
from lichen.sdk.decrypted import DecryptedPost as DecryptedPost
from lichen.sdk.private_changes import check_expression as check_expression
from lichen.sdk.private_changes import delete_private as delete_private
from lichen.sdk.private_changes import edit_private as edit_private
from lichen.sdk.private_changes import react_privately as react_privately
from lichen.sdk.private_changes import with_details as with_details

# Circles
from lichen.node.interface.circles import Circles as Circles
from lichen.node.interface.circles import check_room as check_room
from lichen.feed.circles import Circle as Circle
from lichen.feed.circles import CircleState as CircleState
from lichen.feed.circles import JoinRequest as JoinRequest
from lichen.feed.circles import MinutesEntry as MinutesEntry
from lichen.feed.communities import Community as Community
from lichen.feed.communities import Member as Member

# Texts with names and files
from lichen.node.attachments.files import file_mentions as file_mentions
from lichen.node.attachments.files import share_files as share_files
from lichen.node.attachments.files import FileInfo as FileInfo
from lichen.node.attachments.files import file_info as file_info
from lichen.node.attachments.files import prepare_picture as prepare_picture
from lichen.sdk.mentions import AmbiguousNamesError as AmbiguousNamesError
from lichen.sdk.mentions import LinkedText as LinkedText
from lichen.sdk.mentions import link_text as link_text
from lichen.text.lines import clean_line as clean_line

# External programs
from lichen.node.interface.processes import ProcessResult as ProcessResult
from lichen.node.interface.processes import run_limited as run_limited

# Dates and times
from lichen.node.times import Zone as Zone
from lichen.node.times import local_zone as local_zone
from lichen.node.times import parse_day as parse_day
from lichen.node.times import parse_past as parse_past
from lichen.node.times import parse_time as parse_time
from lichen.node.times import parse_zone as parse_zone
from lichen.node.times import span_s as span_s

# Languages
from lichen.words import N_ as N_
from lichen.words import N_many as N_many
from lichen.words import Phrase as Phrase
from lichen.words import Words as Words
from lichen.words import words_for as words_for
