"""Questions about what is new in f7ebb7a9. Hosting and the lab are asked about in stories."""

from typing import Any

from notation import commands, fill, forms, once, pages


def reads() -> list[list[Any]]:
    return [
        ["social.hasPublicNetwork"],
        ["circles.get", "$workshop"],
        *once("lichen.circleSites", circle="$workshop"),
        *once("market.accounts.statement", id="$workshop_account"),
        *forms("git.releases.list", repo="$plans", limit=5),
        *([f"git.{name}", {"repo": "$plans"}] for name in ("get", "who", "log")),
    ]


def writes() -> list[list[Any]]:
    account = "$workshop_account"
    split = "market.accounts.split"
    return [
        *forms("market.accounts.repay", "note person", id=account, amount="0.10"),
        *once("market.accounts.repay", id=account),
        *once("market.accounts.confirm", id="$anna_taxi"),
        *once(split, amount="86 EUR", note="Dinner", circle="$workshop", id="dinner-1"),
        *forms(split, "people id", amount="9 EUR", note="Nails", account=account, dryRun=True),
        *once(split, amount="8", note="Glue", account=account, people=["$ben"], withoutOwner=True),
        *once(split, amount="30 EUR", note="Seeds", circle="$yard", limit="100 EUR"),
        # Anna now shares two accounts with Ben, so the earlier question without one is refused.
        *once("market.pay", id="$unpaid", account="$account"),
        *once("git.create", name="minutes", circle="$workshop"),
        *forms("git.releases.create", "text files", repo="$plans", tag="v1", title="First"),
        *once("git.who", repo="$plans", remove=["$ben"], dryRun=True),
        *once("git.who", repo="$plans", remove=["$ben"], fromNow=True, removeCheckers=["$cleo"]),
        *once("git.handOver", repo="$almanac", to="$ben", dryRun=True),
        *once("git.handOver", repo="$plans", to="$cleo", leave=True),
        *once("git.handOver", repo="$plans", to="$ben"),
        *once("polls.change", id="$jobs", renameSlots={"Gate": "Door"}),
        ["lichen.noteMovedOut"],
    ]


READ_COMMANDS = """
git who $plans; git release list $plans; host sites $workshop
git hand-over $plans $ben --dry-run; git who $plans --remove $ben --from-now --dry-run
"""
WRITE_COMMANDS = """
market account repay $workshop_account 2 Cash --with $ben
market account split '30 EUR' Paint --circle $workshop --id paint-1
market account split 12 Screws $cleo --account $workshop_account --without-me
market pay $unpaid --account $account
git create minutes --circle $workshop; git who $plans --remove-checker $cleo --add-checker $ben
git release create $plans v1 --title First --message Again --attach picture.png
git hand-over $plans $ben --leave --yes; poll change $jobs --rename-slot Gate Door --yes
"""
PAGES = """
/circles/{workshop} /circles/{workshop}/sites /circles/moving-away
/circles/moving-away?circle={shed} /git/{plans} /git/{plans}/people
/git/{plans}/people/change?threshold=2 /market/accounts/{workshop_account}
/market/accounts/{workshop_account}/split /market/circles/{workshop}/split
/market/bills/{ben_dinner} /market/bills/{anna_taxi}
/search/groups/{yard_root}?q=thanks /search/groups/{yard_root}/files
/search/groups/{yard_root}/photos /search/private/{ben}?q=key /search/private/{cleo}/files
/search/private/{cleo}/photos
"""
PUBLIC_PAGES = """
/circles/{workshop}/sites /git/{plans} /market/bills/{ben_dinner} /search/private/{ben}?q=key
"""


def peer_questions(ids: dict[str, Any]) -> dict[str, list[Any]]:
    return {
        "reads": [fill(call, ids) for call in reads()],
        "pages": pages(PAGES, ids, "token") + pages(PUBLIC_PAGES, ids, "public_token"),
        "read commands": commands(READ_COMMANDS, ids),
        "team write commands": commands(WRITE_COMMANDS, ids),
        "team writes": [fill(call, ids) for call in writes()],
    }


def server_questions(_kind: str, _ids: dict[str, Any]) -> dict[str, list[Any]]:
    return {}
