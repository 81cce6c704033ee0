"""What ``import FOLDER`` and ``start --as-ssb-server`` do before they open the data directory.

One key must have one log. So a folder in which Lichen already keeps data is used where it is, and
is never imported into a second data directory.
"""

import shlex
from pathlib import Path

import platformdirs

from lichen.cli.command import usage_error
from lichen.cli.commands.files import import_news, warn_or_log
from lichen.cli.commands.identity import read_secret, take_identity
from lichen.cli.config import change_config
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.node.errors import ApiError
from lichen.node.home import PORT_DEFAULT, Home, load_identity
from lichen.node.moving.config import read_config
from lichen.node.moving.folder import is_ssb_folder, log_stamps, usual_folder, without_server
from lichen.node.moving.predecessor import fork_warning
from lichen.node.moving.serving import refuse_other_server
from lichen.node.service import Service
from lichen.store.binding import LOG_FILE


async def move_in(session: Session, as_ssb_server: bool) -> tuple[Session, str | None]:
    """Import what is new before a start; return the folder if it is to be served."""
    folder = session.home.directory
    if as_ssb_server:
        session, folder = _find_folder(session)
    refuse_other_server(folder)
    if as_ssb_server:
        session = await _prepare(session, folder)
    if folder.is_dir():
        await import_news(session, folder)
    return session, str(folder) if as_ssb_server else None


def warn_at_start(out: Output, service: Service) -> None:
    """Say what somebody who comes from ssb-server has to know."""
    if warning := fork_warning(service):
        warn_or_log(out, WORDS.tell(warning))
    if service.shell.is_guarded:
        warn_or_log(out, _("Publishing waits until two peers have been asked for this feed."))
        out.warning(_("Connect to peers that know you, or: lichen allow-publishing"))
    if service.settings.ssb_folder and service.doors:
        folder = Path(service.settings.ssb_folder)
        port = read_config(folder).listening.get("port", PORT_DEFAULT)
        if port != service.doors.port:
            words = _("Programs will try port {port}. Set the port of this peer in {path}.")
            warn_or_log(out, words.format(port=port, path=folder / "config"))


def _find_folder(session: Session) -> tuple[Session, Path]:
    home = session.home.directory
    folder = home if is_ssb_folder(home) else usual_folder()
    is_usual = home == platformdirs.user_data_path("lichen")
    if is_usual and (folder / LOG_FILE).exists():
        session = Session(session.out, session.given(Home(folder)) | {"home": folder})
    return Session(session.out, {**read_config(folder).listening, **_all(session)}), folder


def _all(session: Session) -> dict[str, object]:
    return {**session.given(), "home": session.home.directory}


async def _prepare(session: Session, folder: Path) -> Session:
    """Take the secret of a folder, and return a session in its network. Raises ApiError."""
    log = folder / LOG_FILE
    if log.exists() and log.resolve() != (session.home.directory / LOG_FILE).resolve():
        raise ApiError(
            Exit.REFUSED.slug,
            _("Lichen already keeps its data in {path}.").format(path=folder),
            _("Run: {command}").format(
                command=f"lichen start --home {shlex.quote(str(folder))} --as-ssb-server"
            ),
        )
    caps, secret = read_config(folder).caps, Home(folder).secret
    session = Session(session.out, {"network_key": caps.shs, "hmac_key": caps.sign} | _all(session))
    with without_server(folder):
        if secret.exists():
            theirs, ours = read_secret(secret), load_identity(session.home)
            if ours is None or ours.id != theirs.id:
                await take_identity(session, theirs)
                session.out.words(f"{_('You are')} {theirs.id}")
    return session


async def prepare_import(session: Session, folder: Path) -> Session:
    """Take the secret of a folder, and save where its server listened. Raises ApiError."""
    has_secret = Home(folder).secret.exists()
    if not has_secret and not log_stamps(folder):
        raise usage_error(
            _("{path} has no file secret, flume/log.offset or db2/log.bipf.").format(path=folder),
            "lichen import ~/.ssb",
        )
    session = await _prepare(session, folder)
    if has_secret:
        chosen, old = session.configured(session.home), read_config(folder).listening
        change_config(session.home.directory, {key: old[key] for key in old if key not in chosen})
    else:
        words = _("{path} has no secret, so only its messages and blobs are imported.")
        session.out.warning(words.format(path=folder))
    return session
