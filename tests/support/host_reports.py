"""What a host in this process is told, in the terminal and on Home."""

import asyncio
import subprocess
import sys

import forking
from home_notices import told_on_home
from hosts import Street

from lichen.api.doctor import examine
from lichen.api.requests.health import GetHealth
from lichen.features.hosting.api import GetHosting
from lichen.node.runtime.service import Service

EVERYWHERE = {"health", "doctor", "status", "home"}


async def run_lichen(service: Service, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run a command beside a peer, without a terminal."""
    command = [sys.executable, "-m", "lichen", "--home", str(service.home.directory), *arguments]
    options = {"input": "", "capture_output": True, "text": True, "check": False, "timeout": 60}
    return await asyncio.to_thread(forking.run, command, **options)


async def reported(street: Street, problem_text: str, remedy: str = "") -> set[str]:
    """Return the places that report a problem with its remedy. Home has a link instead of that."""
    health = await street.ask(GetHealth())
    reports = {
        "health": [*(health.hosting or ()), *(health.problems or ())],
        "doctor": await examine(street.service, is_thorough=False),
        "status": (await street.ask(GetHosting())).problems,
    }
    places = {
        place
        for place, problems in reports.items()
        if any(problem_text in problem.words and remedy in problem.remedy for problem in problems)
    }
    async with street.browser() as browser:
        if problem_text in await told_on_home(browser):
            places.add("home")
    return places
