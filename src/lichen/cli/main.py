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

    os.umask(0o077)
    is_json = "--json" in arguments

    def report(error: ApiError, code: int | None = None) -> None:
        from lichen.cli.output import print_error  # noqa: PLC0415 (not for --help)

        print_error(error, is_json=is_json, code=code)

    try:
        code = build_group().main(list(arguments), prog_name="lichen", standalone_mode=False)
        return code if isinstance(code, int) else Exit.DONE
    except ApiError as error:
        report(error)
        return error.exit_code
    except click.UsageError as error:
        if isinstance(error, click.NoSuchOption) and error.ctx is not None:
            from lichen.cli.suggestions import similar_options  # noqa: PLC0415

            error.possibilities = similar_options(error.option_name, error.ctx)  # type: ignore[misc]
        path = error.ctx.command_path if error.ctx is not None else "lichen"
        hint = _("Try: {command} --help").format(command=path)
        report(ApiError(Exit.USAGE.slug, error.format_message(), hint))
        return Exit.USAGE
    except KeyboardInterrupt, click.Abort:
        code = Exit.INTERRUPTED
        if is_json:
            report(ApiError(code.slug, _("Interrupted.")), code)
        return code
    except Exception as error:  # noqa: BLE001 (the last chance to report it)
        from lichen.apps.installed import app_in_traceback  # noqa: PLC0415 (rarely needed)

        if not is_json:
            traceback.print_exc()
        template = _("This is a bug in Lichen: {error}")
        if package := app_in_traceback(error):
            template = _("This is a bug in the app {package}: {error}")
        message = template.format(error=repr(error), package=package)
        report(ApiError(Exit.FAILED.slug, message))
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
