#!/bin/sh
# Installs or updates a host on Debian or Raspberry Pi OS, from the source folder that it lies in.
# Run it as root. docs/guides/street.md has the next steps.
# With --heic it adds the extra of that name, which later updates keep.
set -eu
umask 022
cd "$(dirname "$0")/.."

PROGRAM=/opt/lichen
DATA=/var/lib/lichen-host
COMMAND=/usr/local/bin/lichen
DISK=/mnt/backup
OWN_PYTHONS=/opt/lichen-python
PYTHON_VERSION=$(cat .python-version)

if [ $# != 0 ] && [ "$*" != --heic ]; then
    echo "Usage: sh $0 [--heic]" >&2
    exit 2
fi
if [ "$(id -u)" != 0 ]; then
    echo "Run this as root: sudo sh $0" >&2
    exit 1
fi
if [ -e "$COMMAND" ] && ! grep -q "$DATA" "$COMMAND"; then
    echo "$COMMAND is another program. Move it away first." >&2
    exit 1
fi

id lichen >/dev/null 2>&1 || useradd --system lichen

# Everything is fetched and built first, so that a running host stops only for seconds.
WHEELS=$(mktemp -d)
trap 'rm -rf "$WHEELS"' EXIT
pip() { "$WHEELS/builder/bin/python" -m pip --quiet --disable-pip-version-check "$@"; }

# The service must be able to run it, which rules out a Python in root's home folder.
PYTHON=$(runuser -u lichen -- "python$PYTHON_VERSION" -c 'import ensurepip, sys; print(sys.executable)' \
    2>/dev/null) || {
    # Debian 12 and 13 have only older ones. uv fetches a build that stays out of the system's way.
    if ! python3 -c 'import ensurepip' 2>/dev/null; then
        apt-get update
        apt-get install --yes python3-venv
    fi
    python3 -m venv "$WHEELS/builder"
    pip install --require-hashes -r requirements/uv.lock
    export UV_PYTHON_INSTALL_DIR="$OWN_PYTHONS"
    "$WHEELS/builder/bin/uv" python install --quiet --system-certs --no-bin "$PYTHON_VERSION"
    PYTHON=$("$WHEELS/builder/bin/uv" python find --system --managed-python "$PYTHON_VERSION")
}

"$PYTHON" -m venv --clear "$WHEELS/builder"
pip install --require-hashes -r requirements/build.lock
pip download --require-hashes -r requirements/hosting.lock --dest "$WHEELS"
if [ "$*" = --heic ] || "$PROGRAM/bin/python" -m pip show pillow-heif >/dev/null 2>&1; then
    pip download --require-hashes --no-deps -r requirements/heic.lock --dest "$WHEELS"
fi
pip wheel --no-deps --no-build-isolation --wheel-dir "$WHEELS" .

if systemctl is-active --quiet lichen-host; then
    systemctl stop lichen-host
fi
# An environment belongs to one version of Python. With the same one, it keeps the apps added to it.
if [ -d "$PROGRAM/lib/python$PYTHON_VERSION" ]; then
    "$PYTHON" -m venv "$PROGRAM"
else
    "$PYTHON" -m venv --clear "$PROGRAM"
fi
"$PROGRAM/bin/python" -m pip --quiet --disable-pip-version-check install \
    --no-index --no-deps --force-reinstall "$WHEELS"/*.whl

cat > "$COMMAND" <<END
#!/bin/sh
exec runuser -u lichen -- $PROGRAM/bin/lichen --home $DATA "\$@"
END
chmod 755 "$COMMAND"

if [ -d "$DISK" ]; then
    mkdir -p "$DISK/lichen"
    # FAT and exFAT have no owners: mount them with uid=lichen.
    chown -R lichen "$DISK/lichen" || true
fi

cp deploy/lichen-host.service /etc/systemd/system/
systemctl daemon-reload
systemctl enable --now lichen-host
echo "Lichen is running."
echo "To start a new street:  lichen host setup"
echo "To bring one here:      lichen restore FOLDER"
