"""The ``market`` command, which gathers the subcommands of all parts."""

from lichen.apps.market.accounts import commands as accounts
from lichen.apps.market.deals import commands as deals
from lichen.apps.market.export import commands as export
from lichen.apps.market.offers import commands as offers
from lichen.sdk.cli import _, command_group

market_command = command_group(
    "market",
    _("Market: offers, needs, deals and accounts."),
    *(offers.nearby_command, offers.offer_command, offers.have_command, offers.need_command),
    *(offers.renew_command, offers.withdraw_command),
    *(deals.accept_command, deals.deal_command, deals.pay_command),
    *(deals.mine_command, deals.history_command),
    accounts.account_command,
    export.export_command,
)
