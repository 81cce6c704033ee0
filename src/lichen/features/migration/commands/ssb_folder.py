"""Migration from ssb-server: the first steps of ``import FOLDER`` and ``start --as-ssb-server``.

One key must have one log. So a folder in which Lichen already stores data is used in place, and is
never imported into a second data folder.
"""

from pathlib import Path

from lichen.api.ssb_server.folder import refuse_other_server
from lichen.cli.command import usage_error
from lichen.cli.config import change_config
from lichen.cli.exits import Exit
from lichen.cli.notices import GUARD_WAITS
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.migration.commands.import_files import import_new_data, warn_or_log
from lichen.features.recovery.comeback import read_key_file
from lichen.features.recovery.commands.comeback import take_identity, warn_if_exposed
from lichen.node.errors import ApiError
from lichen.node.migration.config import read_config, served_folder
from lichen.node.migration.copies import copy_warning, find_copy, has_log, warning_about_others
from lichen.node.migration.folder import can_import, is_ssb_folder, without_server
from lichen.node.migration.predecessor import WAITING, owner_of
from lichen.node.recovery.earlier_keys import read_earlier_ids
from lichen.node.runtime.home import (
    PORT_DEFAULT,
    Home,
    find_home,
    load_identity,
    make_private_directory,
    write_secret,
)
from lichen.node.runtime.service import Service
from lichen.system import features, shell
from lichen.system.drives import data_folder


async def migrate_before_start(session: Session, as_ssb_server: bool) -> tuple[Session, str | None]:
    """Import what is new before a start; return the folder if it is to be served."""
    folder = session.home.directory
    if as_ssb_server:
        require_unix_socket()
        session, folder = _find_folder(session)
    refuse_other_server(folder)
    if as_ssb_server:
        session = await _prepare(session, folder)
    warn_of_copy(session.out, session.home)
    if can_import(folder):
        try:
            await import_new_data(session, folder)
        except ApiError as error:
            if as_ssb_server or error.slug == Exit.LOCKED.slug:
                raise
            # The user did not ask for this import, and publishing has its own check.
            words = _("{path} was not imported: {reason}")
            warn_or_log(session.out, words.format(path=folder, reason=WORDS.translate(error.words)))
    return session, str(folder) if as_ssb_server else None


def warn_of_copy(out: Output, home: Home) -> None:
    """Warn at a start if another data folder has a log for the same key."""
    if warning := warning_about_others(home.directory):
        warn_or_log(out, WORDS.translate(warning))


def refuse_second_pub(home: Home) -> None:
    """Raise ApiError if a pub would start a second log for its key."""
    if not has_log(home.directory) and (other := find_copy(home.directory)):
        hint = _(
            "Start the pub there, with {options}. If nothing was published there, you can delete "
            "that folder instead."
        )
        options = shell.join(["--home", str(other), "--anyway"])
        raise ApiError(Exit.REFUSED.slug, copy_warning(other), hint.format(options=options))


def require_unix_socket() -> None:
    """Raise ApiError on a system where Lichen cannot take the place of ssb-server."""
    if not features.REPLACES_SSB_SERVER:
        raise usage_error(_("Taking the place of ssb-server does not work on Windows."))


def warn_at_start(out: Output, service: Service) -> None:
    """Print the warnings for a user who migrates from ssb-server."""
    served = service.settings.ssb_folder
    home = service.home
    first = service.predecessors.fork_warning()
    if served and owner_of(Path(served)) in service.keyring.earlier:  # moved during this run
        warn_or_log(out, " ".join(_old_key_error(Path(served)).translate(WORDS)))
    elif first:
        warn_or_log(out, WORDS.translate(first))
    elif served:  # it holds the secret even if ssb-server never ran there
        words = _(
            "Never start ssb-server or another SSB app on {path}. It would lack what you publish "
            "with Lichen, and split (fork) your feed for good."
        )
        warn_or_log(out, words.format(path=served))
    if service.shell.is_guarded:
        warn_or_log(out, WORDS.translate(WAITING) if first else GUARD_WAITS)
        if first and home != find_home():
            command = shell.join(["lichen", "allow-publishing", "--home", str(home.directory)])
            out.warning(f"  {command}")
    if served and service.listeners:
        folder = Path(served)
        port = read_config(folder).listening.get("port", PORT_DEFAULT)
        if port != service.listeners.port:
            words = _("Programs will try port {port}. Set the port of this peer in {path}.")
            warn_or_log(out, words.format(port=port, path=folder / "config"))


def _find_folder(session: Session) -> tuple[Session, Path]:
    home = session.home.directory
    folder = home if is_ssb_folder(home) else served_folder()
    usual = data_folder()
    owner = owner_of(folder)
    if not has_log(home) and has_log(usual) and owner and owner_of(usual) == owner:
        raise _data_exists_error(usual, _start_in(usual))
    if home == usual and has_log(folder) and owner_of(home) != owner:
        folder = folder.resolve()
        words = _("Lichen already keeps its data in {path}.").format(path=folder)
        session.out.warning(f"{words} {_('Other commands need that folder as --home.')}")
        session = Session(session.out, session.given(Home(folder)) | {"home": folder})
    return Session(
        session.out, {**read_config(folder).listening, **_given_with_home(session)}
    ), folder


def _start_in(home: Path) -> str:
    return f"lichen start --home {shell.quote(str(home.resolve()))} --as-ssb-server"


def _data_exists_error(home: Path, command: str) -> ApiError:
    return ApiError(
        Exit.REFUSED.slug,
        _("Lichen already keeps its data in {path}.").format(path=home),
        _("Run: {command}").format(command=command),
    )


def _old_key_error(folder: Path) -> ApiError:
    words = _("{path} is the key that you have moved from, so programs cannot connect with it.")
    return ApiError(
        Exit.REFUSED.slug,
        words.format(path=Home(folder).secret),
        _("Delete that file while Lichen is stopped, and start it again with --as-ssb-server."),
    )


def _refuse_second_log(home: Path, folder: Path) -> None:
    if has_log(folder) and folder.resolve() != home.resolve():
        # A backup must not be started as it is: it lacks the owner's newest messages.
        command = _start_in(folder) if is_ssb_folder(folder) else "lichen restore --help"
        raise _data_exists_error(folder, command)


def _given_with_home(session: Session) -> dict[str, object]:
    return {**session.given(), "home": session.home.directory}


async def _prepare(session: Session, folder: Path) -> Session:
    """Import a folder's secret, and return a session with its network keys. Raises ApiError."""
    _refuse_second_log(session.home.directory, folder)
    caps = read_config(folder).caps
    secret = Home(folder).secret
    session = Session(
        session.out, {"network_key": caps.shs, "hmac_key": caps.sign} | _given_with_home(session)
    )
    with without_server(folder):
        if secret.exists() or secret.is_symlink():  # a broken link must not give a new identity
            arrival = read_key_file(secret)
            ours = load_identity(session.home)
            theirs = arrival.identity
            if ours is None or ours.id != theirs.id:
                if theirs.id in read_earlier_ids(session.home.directory):
                    raise _old_key_error(folder)
                if ours or has_log(session.home.directory):
                    await take_identity(session, arrival)
                else:  # nothing can conflict, so avoid opening the folder twice
                    make_private_directory(session.home.directory)
                    write_secret(session.home, theirs)
                session.out.info(f"{_('You are')} {theirs.id}")
                warn_if_exposed(session, secret)
    return session


async def prepare_import(session: Session, folder: Path) -> Session:
    """Import a folder's secret, and save its server's host and port. Raises ApiError."""
    if not can_import(folder):
        named = read_config(folder).path
        raise usage_error(
            _("{path} has no file secret, flume/log.offset or db2/log.bipf.").format(path=folder),
            f"lichen import {shell.quote(named) if named else '~/.ssb'}",
        )
    session = await _prepare(session, folder)
    if Home(folder).secret.exists():
        if warning := warning_about_others(session.home.directory):
            session.out.alert(WORDS.translate(warning))
        chosen = session.configured(session.home)
        old = read_config(folder).listening
        change_config(session.home.directory, {key: old[key] for key in old if key not in chosen})
    else:
        words = _("{path} has no secret, so only its messages and blobs are imported.")
        session.out.warning(words.format(path=folder))
    return session
