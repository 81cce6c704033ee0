# The names of this module. Each comment is a heading of the reference.
# isort: skip_file

# Declaring commands
from lichen.cli.app import Commands as Commands
from lichen.cli.app import Content as Content
from lichen.cli.app import LineRenderer as LineRenderer
from lichen.cli.app import NameLookup as NameLookup
from lichen.cli.command import DATA_EXITS as DATA_EXITS
from lichen.cli.command import command as command
from lichen.cli.command import command_group as command_group
from lichen.cli.command import usage_error as usage_error
from lichen.cli.exits import Exit as Exit
from lichen.cli.words import WORDS as WORDS
from lichen.cli.words import _ as _
from lichen.cli.words import ngettext as ngettext

# Running a command
from lichen.api.client import Client as Client
from lichen.cli.notices import warn_if_incomplete as warn_if_incomplete
from lichen.cli.output import Output as Output
from lichen.cli.session import Session as Session

# Ids and names
from lichen.cli.ids import ANY as ANY
from lichen.cli.ids import FEED as FEED
from lichen.cli.ids import MESSAGE as MESSAGE
from lichen.cli.ids import PERSON as PERSON
from lichen.cli.ids import Names as Names
from lichen.cli.ids import resolve_id as resolve_id
from lichen.cli.output import AmbiguousId as AmbiguousId
from lichen.cli.private_groups import find_group as find_group

# Common options
from lichen.cli.command import limit_option as limit_option
from lichen.cli.mentions import mention_option as mention_option
from lichen.cli.mentions import parse_mentions as parse_mentions
from lichen.cli.publishing import attach_option as attach_option
from lichen.cli.publishing import describe_option as describe_option
from lichen.cli.publishing import dry_run_option as dry_run_option
from lichen.cli.publishing import encoding_option as encoding_option
from lichen.cli.since import Since as Since
from lichen.cli.since import since_option as since_option

# Publishing
from lichen.cli.publishing import attach_files as attach_files
from lichen.cli.publishing import check_files as check_files
from lichen.cli.publishing import read_stdin as read_stdin
from lichen.cli.publishing import report_published as report_published
from lichen.cli.retry import offer_retry as offer_retry

# Text for the terminal
from lichen.cli.rendering import indented as indented
from lichen.cli.rendering import local_time as local_time
from lichen.cli.rendering import render_text as render_text
from lichen.cli.terminal import safe_block as safe_block
from lichen.cli.terminal import safe_line as safe_line
from lichen.cli.terminal import short_id as short_id
