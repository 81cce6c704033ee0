"""A host's memory while its members upload large files at once: ``python bench/uploads.py``."""

import io
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "support"))

import figures
import httpx
import program
from figures import PeakMemory, Row
from lichen_peer import LichenPeer
from PIL import Image
from scale import sized

from street import Street

MEMBERS = sized(5, 1)
UPLOADS = sized(20, 2)
FILE_BYTES = 30 * 10**6
MESSAGES = 50


def main() -> None:
    """Measure with photos, and with files that are refused as too large."""
    photo = io.BytesIO()
    Image.effect_noise((1600, 1200), 20).convert("RGB").save(photo, "JPEG")
    rows = []
    LichenPeer.python = program.PYTHON
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as folder, ExitStack() as stack:
        street = Street(stack, Path(folder, "street"), MESSAGES)
        street.host()
        phones = [street.ask(f"Neighbour {number}") for number in range(MEMBERS)]
        street.admit(MEMBERS)
        street.wait_for_logs(MEMBERS, MESSAGES)
        for kind, start in ("photos", photo.getvalue()), ("refused files", b""):
            measured = _measure(street, phones, start.ljust(FILE_BYTES, b"\0"))
            rows.append(Row(f"{UPLOADS} uploads at once", kind, measured))
    figures.print_table([figures.machine()])
    figures.print_table(rows)


def _measure(street: Street, phones: list[httpx.Client], data: bytes) -> dict[str, float]:
    def upload(number: int) -> bool:
        text = f"Upload {number} at {time.time_ns()}"
        files = {"files": ("file", io.BytesIO(data))}
        page = phones[number % MEMBERS].post(street.chat, data={"text": text}, files=files)
        assert text in page.text, "what was typed is kept"
        return page.is_success

    before_mib = figures.memory_mib(street.peer.pid)
    began = time.monotonic()
    with PeakMemory(street.peer.pid) as peak, ThreadPoolExecutor(UPLOADS) as pool:
        accepted = sum(pool.map(upload, range(UPLOADS)))
    return {
        "before_mib": before_mib,
        "peak_mib": peak.mib,
        "after_mib": figures.memory_mib(street.peer.pid),
        "all_s": time.monotonic() - began,
        "accepted": accepted,
    }


if __name__ == "__main__":
    main()
