"""Migration from ssb-server: the first steps of ``import FOLDER`` and ``start --as-ssb-server``.

ssb-server and other JavaScript peers keep their key, config and logs in an *old folder*, usually
``~/.ssb``. Lichen's data folder (``home``) may be another one, or the same. This module imports the
key and the network's keys, which are needed to open the data folder. The opened peer imports the
rest (``importer.py``). With ``--as-ssb-server``, Lichen then *serves* the old folder: programs that
were written for ssb-server find the peer there. ``lichen pub start`` uses this module too.

One key must have one log, since two would sign different messages at one position, and split (fork)
the feed for good. So a folder in which Lichen already stores data is used in place, and is never
imported into a second data folder. ``has_log`` means Lichen's own log, and ``owner_of`` is the id
of a folder's secret file.

A ``Session`` has the settings of one command, so functions that add settings return a new one. See
``docs/reference/ssb-server.md``.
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
    """Import what the old folder has gained, before the peer starts. Raises ApiError.

    Without ``as_ssb_server``, this is called only if the data folder has a JavaScript peer's log,
    and the old folder is then the data folder itself. Return the session to start with, and the
    folder to serve, or None.
    """
    folder = session.home.directory
    if as_ssb_server:
        require_unix_socket()
        session, folder = _find_served_folder(session)
    # Raises ApiError if a server answers on the folder's socket.
    refuse_other_server(folder)
    if as_ssb_server:
        session = await _import_keys(session, folder)
    warn_of_copy(session.out, session.home)
    if can_import(folder):
        try:
            await import_new_data(session, folder)
        except ApiError as error:
            # With ``--as-ssb-server``, the user has asked for the import. "Locked" means that
            # another process is using the folder.
            if as_ssb_server or error.slug == Exit.LOCKED.slug:
                raise
            # The user did not ask for this import, and each own message is preceded by another
            # check of the old logs. So the peer can start anyway.
            template = _("{path} was not imported: {reason}")
            warn_or_log(
                session.out, template.format(path=folder, reason=WORDS.translate(error.words))
            )
    return session, str(folder) if as_ssb_server else None


def warn_of_copy(out: Output, home: Home) -> None:
    """Warn at a start if another data folder has a log for the same key."""
    if warning := warning_about_others(home.directory):
        warn_or_log(out, WORDS.translate(warning))


def refuse_second_pub(home: Home) -> None:
    """Raise ApiError if a pub would start a second log for its key.

    A pub is a server that stores its members' feeds. One that has a log already may go on.
    """
    if not has_log(home.directory) and (other := find_copy(home.directory)):
        hint = _(
            "Start the pub there, with {options}. If nothing was published there, you can delete "
            "that folder instead."
        )
        options = shell.join(["--home", str(other), "--anyway"])
        raise ApiError(Exit.REFUSED.slug, copy_warning(other), hint.format(options=options))


def require_unix_socket() -> None:
    """Raise ApiError on a system where Lichen cannot take the place of ssb-server.

    The programs of ssb-server expect a Unix socket.
    """
    if not features.REPLACES_SSB_SERVER:
        raise usage_error(_("Taking the place of ssb-server does not work on Windows."))


def warn_at_start(out: Output, service: Service) -> None:
    """Print the warnings for a user who migrates from ssb-server, once the peer runs."""
    served = service.settings.ssb_folder
    home = service.home
    # There is such a warning while an imported folder has an old log, and Lichen has not published
    # since the import.
    fork_warning = service.predecessors.fork_warning()
    # The owner has moved to a new identity during this run, and the folder still has the old key.
    if served and owner_of(Path(served)) in service.keyring.earlier:
        warn_or_log(out, " ".join(_old_key_error(Path(served)).translate(WORDS)))
    elif fork_warning:
        warn_or_log(out, WORDS.translate(fork_warning))
    elif served:  # it holds the secret even if ssb-server never ran there
        template = _(
            "Never start ssb-server or another SSB app on {path}. It would lack what you publish "
            "with Lichen, and split (fork) your feed for good."
        )
        warn_or_log(out, template.format(path=served))
    # Publishing waits until two peers confirm the newest own message, or the owner does.
    if service.shell.is_guarded:
        warn_or_log(out, WORDS.translate(WAITING) if fork_warning else GUARD_WAITS)
        # ``WAITING`` names the command without ``--home``, which would reach another data folder.
        if fork_warning and home != find_home():
            command = shell.join(["lichen", "allow-publishing", "--home", str(home.directory)])
            out.warning(f"  {command}")
    # Programs take the port from the old folder's config.
    if served and service.listeners:
        folder = Path(served)
        port = read_config(folder).listening.get("port", PORT_DEFAULT)
        if port != service.listeners.port:
            template = _("Programs will try port {port}. Set the port of this peer in {path}.")
            warn_or_log(out, template.format(port=port, path=folder / "config"))


def _find_served_folder(session: Session) -> tuple[Session, Path]:
    """Return the session and the old folder for ``--as-ssb-server``. Raises ApiError.

    The session has the host and ports of the old config, unless Lichen's own settings name others.
    """
    home = session.home.directory
    # ``served_folder`` is where this account's programs look for ssb-server, usually ``~/.ssb``.
    folder = home if is_ssb_folder(home) else served_folder()
    default_home = data_folder()
    owner = owner_of(folder)
    # The default data folder has a log for this key, and ``home`` would start a second one.
    if not has_log(home) and has_log(default_home) and owner and owner_of(default_home) == owner:
        raise _data_exists_error(default_home, _start_command(default_home))
    # Lichen has run inside the old folder, and the default one lacks that key. So continue there.
    if home == default_home and has_log(folder) and owner_of(home) != owner:
        folder = folder.resolve()
        message = _("Lichen already keeps its data in {path}.").format(path=folder)
        session.out.warning(f"{message} {_('Other commands need that folder as --home.')}")
        session = Session(session.out, session.given(Home(folder)) | {"home": folder})
    settings = {**read_config(folder).listening, **_settings_with_home(session)}
    return Session(session.out, settings), folder


def _start_command(home: Path) -> str:
    return f"lichen start --home {shell.quote(str(home.resolve()))} --as-ssb-server"


def _data_exists_error(home: Path, command: str) -> ApiError:
    return ApiError(
        Exit.REFUSED.slug,
        _("Lichen already keeps its data in {path}.").format(path=home),
        _("Run: {command}").format(command=command),
    )


def _old_key_error(folder: Path) -> ApiError:
    template = _("{path} is the key that you have moved from, so programs cannot connect with it.")
    return ApiError(
        Exit.REFUSED.slug,
        template.format(path=Home(folder).secret),
        _("Delete that file while Lichen is stopped, and start it again with --as-ssb-server."),
    )


def _refuse_second_log(home: Path, folder: Path) -> None:
    """Raise ApiError if the folder to import has Lichen's data, and is not ``home`` itself."""
    if has_log(folder) and folder.resolve() != home.resolve():
        # A backup must not be started as it is: it lacks the owner's newest messages.
        command = _start_command(folder) if is_ssb_folder(folder) else "lichen restore --help"
        raise _data_exists_error(folder, command)


def _settings_with_home(session: Session) -> dict[str, object]:
    """Return the settings from flags, variables and the config file, with the data folder."""
    return {**session.given(), "home": session.home.directory}


async def _import_keys(session: Session, folder: Path) -> Session:
    """Import an old folder's secret, and return a session with its network's keys.

    Lichen's own settings take precedence over those keys. Raises ApiError.
    """
    _refuse_second_log(session.home.directory, folder)
    # ``caps.shs`` separates one network from another, and ``caps.sign`` is an extra key that some
    # networks sign with. None leaves the choice to the data folder.
    caps = read_config(folder).caps
    secret = Home(folder).secret
    session = Session(
        session.out, {"network_key": caps.shs, "hmac_key": caps.sign} | _settings_with_home(session)
    )
    # This refuses if a JavaScript server runs there, and keeps one from starting meanwhile.
    with without_server(folder):
        if secret.exists() or secret.is_symlink():  # a broken link must not give a new identity
            arrival = read_key_file(secret)
            present_identity = load_identity(session.home)
            old_identity = arrival.identity
            if present_identity is None or present_identity.id != old_identity.id:
                # The owner has moved from that key to a new identity, which the import must not
                # undo.
                if old_identity.id in read_earlier_ids(session.home.directory):
                    raise _old_key_error(folder)
                # ``take_identity`` refuses to replace an identity that has a message here.
                if present_identity or has_log(session.home.directory):
                    await take_identity(session, arrival)
                else:  # nothing can conflict, so avoid opening the folder twice
                    make_private_directory(session.home.directory)
                    write_secret(session.home, old_identity)
                session.out.info(f"{_('You are')} {old_identity.id}")
                warn_if_exposed(session, secret)
    return session


async def prepare_import(session: Session, folder: Path) -> Session:
    """Prepare ``lichen import FOLDER``: import its secret, and save its host and ports.

    Return the session with which to import the messages. Raises ApiError.
    """
    if not can_import(folder):
        # The folder's config may name another folder as the one with the data.
        configured_path = read_config(folder).path
        raise usage_error(
            _("{path} has no file secret, flume/log.offset or db2/log.bipf.").format(path=folder),
            f"lichen import {shell.quote(configured_path) if configured_path else '~/.ssb'}",
        )
    session = await _import_keys(session, folder)
    # Only a folder with the key is the owner's own, whose host and ports Lichen takes over. Those
    # that Lichen's config file already has stay.
    if Home(folder).secret.exists():
        if warning := warning_about_others(session.home.directory):
            session.out.alert(WORDS.translate(warning))
        configured = session.configured(session.home)
        old_listening = read_config(folder).listening
        change_config(
            session.home.directory,
            {key: old_listening[key] for key in old_listening if key not in configured},
        )
    else:
        template = _("{path} has no secret, so only its messages and blobs are imported.")
        session.out.warning(template.format(path=folder))
    return session
