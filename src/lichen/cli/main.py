"""The entry point of ``lichen``.

``lichen --version`` is handled before anything else is imported.
"""

import gc
import os
import sys
from collections.abc import Sequence

from lichen.version import __version__

OBJECTS_NEW_MAX = 5_000
"""The garbage collector's threshold: about 1 MB of new objects.

With the default of 700, collection takes a tenth of a first sync, which creates no cycles. Pages do
create them: with 20,000, one collection takes as long as a request for Home.
"""


def run(arguments: Sequence[str]) -> int:
    """Run one command, print any error, and return the exit code."""
    if list(arguments) == ["--version"]:
        sys.stdout.write(f"lichen {__version__}\n")
        return 0
    import traceback  # noqa: PLC0415 (kept out of the way of --version, like the rest)

    import click  # noqa: PLC0415

    from lichen.cli.exits import Exit  # noqa: PLC0415
    from lichen.cli.group import build_group  # noqa: PLC0415
    from lichen.cli.words import _  # noqa: PLC0415
    from lichen.node.errors import ApiError  # noqa: PLC0415
    from lichen.node.later import later  # noqa: PLC0415

    print_error = later("lichen.cli.output:print_error")  # --help needs no asyncio
    os.umask(0o077)
    is_json = "--json" in arguments

    try:
        code = build_group().main(list(arguments), prog_name="lichen", standalone_mode=False)
        return code if isinstance(code, int) else Exit.DONE
    except ApiError as error:
        print_error(error, is_json=is_json)
        return error.exit_code
    except click.UsageError as error:
        path = error.ctx.command_path if error.ctx is not None else "lichen"
        hint = _("Try: {command} --help").format(command=path)
        print_error(ApiError(Exit.USAGE.slug, error.format_message(), hint), is_json=is_json)
        return Exit.USAGE
    except (KeyboardInterrupt, click.Abort):
        code = Exit.INTERRUPTED
        if is_json:
            print_error(ApiError(code.slug, _("Interrupted.")), is_json=True, code=code)
        return code
    except Exception as error:  # noqa: BLE001 (the last chance to report it)
        from lichen.apps.installed import app_in_traceback  # noqa: PLC0415 (rarely needed)

        if not is_json:
            traceback.print_exc()
        words = _("This is a bug in Lichen: {error}")
        if package := app_in_traceback(error):
            words = _("This is a bug in the app {package}: {error}")
        message = words.format(error=repr(error), package=package)
        print_error(ApiError(Exit.FAILED.slug, message), is_json=is_json)
        return Exit.FAILED


def main() -> None:
    """Run the command line and exit with its code."""
    gc.set_threshold(OBJECTS_NEW_MAX)
    if sys.argv[1:] != ["--version"]:
        from lichen.system.streams import prepare_streams  # noqa: PLC0415 (not for --version)

        prepare_streams()
    code = run(sys.argv[1:])
    gc.freeze()  # all is closed; collecting at exit would take a fifth of a command's time
    sys.exit(code)
