# Two commands: `make run` starts a peer, `make test` proves that it works. Each sets up what it needs.

# Not the newest Python: with 3.15, orjson has no wheel where glibc is older than 2.39.
PYTHON_VERSION := $(shell cat .python-version)
PYTHON ?= $(if $(shell command -v python$(PYTHON_VERSION)),python$(PYTHON_VERSION),python3)
VENV := .venv
BIN := $(VENV)/bin
BUILD := build
RUNNABLE := $(VENV)/ready
LAB_READY := $(VENV)/lab-ready
READY := $(BUILD)/ready
NEEDS := $(BIN)/python tests/support/needs.py
# Files of tests run side by side, each whole, so that its tests share what is slow to make.
# One process more than cores, because tests wait for peers a third of the time.
PROCESSES := $(shell $(PYTHON) -c 'import os; print(min(8, os.cpu_count() + 1))')
PARALLEL := --numprocesses $(PROCESSES) --dist loadfile --no-loadscope-reorder
# Each job prints its output whole when it ends, if this make can do that.
WHOLE_OUTPUT := $(if $(filter output-sync,$(.FEATURES)),--output-sync=target)
TWO_JOBS := --jobs 2 --no-print-directory
# Many containers set this. Every process would then compile all that it imports.
unexport PYTHONDONTWRITEBYTECODE

.DEFAULT_GOAL := help
.PHONY: $(shell grep -oE '^[a-z-]+:' Makefile | tr -d :)

help:
	@awk -F ':.*## ' '/^## / {printf "%s%s\n", gap, substr($$0, 4); gap = "\n"} \
		/^[a-z-]+:.*## / {printf "  make %-20s %s\n", $$1, $$2}' Makefile

## Start here

run: $(RUNNABLE) ## start a peer and open its web app (its data: LICHEN_HOME, else your data folder)
	$(BIN)/lichen start --open

demo: $(RUNNABLE) ## try Lichen: eight peers on this computer, in a temporary folder
	$(BIN)/lichen demo --open

lab: $(LAB_READY) ## open a page with the slime mould, the ants, a small world, and speed against robustness
	$(BIN)/lichen lab show --out $(BUILD)/lab.html --open

test: setup ## lint, the quick tests, and the main path of every app and feature
	@$(MAKE) --jobs $(PROCESSES) --no-print-directory $(WHOLE_OUTPUT) types needs-quick bytecode lint
	$(BIN)/pytest $(PARALLEL) --suite quick

test-systems: export LICHEN_SLICE ?= commit
test-systems: setup ## all other tests: slow files, browser, interop, crashes, releases, the manual; some need root
	@$(MAKE) $(TWO_JOBS) suite-systems beside-systems

lint: lint-python types lint-frontend ## style, types, the borders between packages; scripts, styles and templates

lint-python: setup
	$(BIN)/ruff check
	$(BIN)/ruff format --check
	$(BIN)/lint-imports --no-cache --no-logo
	$(BIN)/python tests/structure/cycles.py lichen
	$(BIN)/python tests/structure/assignments.py src tests bench docs examples

types: setup
	$(BIN)/python tests/structure/type_check.py

lint-frontend: setup
	$(BIN)/python tests/frontend/check.py

# Only imports the tests, on the core that mypy leaves idle. The run of the tests reports any error.
bytecode: setup
	@$(BIN)/pytest --suite quick --collect-only -o python_functions=none >/dev/null || true

needs-quick: setup
	@$(NEEDS) quick

suite-systems: setup
	@$(NEEDS) systems
	$(BIN)/pytest $(PARALLEL) --suite systems

# Uses the time in which those tests wait for downloads and peers.
beside-systems: setup
	@nice -n 19 $(MAKE) $(WHOLE_OUTPUT) types-bench docs

## After a change

format: setup ## format Python, scripts and styles
	$(BIN)/ruff format
	$(BIN)/python tests/frontend/check.py --format

words: setup ## find new texts in the source and put them into the catalogues
	$(BIN)/python tests/words/collect.py

docs-generate: setup ## write the manual's generated reference pages
	$(BIN)/python docs/generate.py

screenshots: setup chromium ## renew docs/screenshots; pictures of every page, into build/screenshots
	LICHEN_RENEW_PICTURES=1 $(BIN)/pytest tests/browser/test_tutorial.py
	LICHEN_RENEW_PICTURES=1 $(BIN)/pytest -m campaign tests/browser/test_guide_pictures.py tests/browser/test_demo_guide.py
	$(BIN)/python tests/browser/screenshots.py

COMPILE := $(BIN)/uv pip compile --quiet --system-certs --universal --python-version $(PYTHON_VERSION) \
	--generate-hashes --no-header --upgrade

# The override: rich, which only import-linter uses, would keep the tests on an older Pygments than users get.
lock: setup ## renew the lock files from pyproject.toml, with the latest release of each library
	printf 'hatchling>=1.27\neditables>=0.5\n' > $(BUILD)/backend.in
	echo 'pygments>=3' > $(BUILD)/overrides.in
	$(COMPILE) pyproject.toml $(BUILD)/backend.in --extra dev --override $(BUILD)/overrides.in -o requirements/dev.lock
	$(COMPILE) pyproject.toml -c requirements/dev.lock -o requirements/base.lock
	$(COMPILE) pyproject.toml --extra hosting -c requirements/dev.lock -o requirements/hosting.lock
	printf 'matplotlib\nnumpy\nscipy\n' | $(COMPILE) --no-annotate - -c requirements/dev.lock -o requirements/lab.lock
	echo pillow-heif | $(COMPILE) --no-deps --no-annotate - -c requirements/dev.lock -o requirements/heic.lock
	$(COMPILE) $(BUILD)/backend.in -c requirements/dev.lock -o requirements/build.lock
	$(COMPILE) --resolution lowest-direct pyproject.toml $(BUILD)/backend.in --extra lab-fast --extra test -o requirements/lowest.lock
	$(COMPILE) bench/baselines.in -o bench/baselines.lock
	$(COMPILE) tests/install/tools.in -o tests/install/tools.lock
	echo uv | $(COMPILE) --no-annotate - -c tests/install/tools.lock -o requirements/uv.lock

## Parts of the tests

unit: setup ## all tests but those of `make interop` and `make browser`
	$(BIN)/pytest $(PARALLEL) --ignore tests/interop --ignore tests/browser

interop: setup js ## tests against real JavaScript peers
	$(BIN)/pytest $(PARALLEL) tests/interop

browser: setup js chromium ## tests of the web app in a real browser
	$(BIN)/pytest $(PARALLEL) tests/browser

types-bench: setup ## the types of the benchmarks
	$(BIN)/mypy bench/*.py

types-elsewhere: setup ## the types on Windows and macOS
	$(BIN)/mypy --platform win32 --cache-dir .mypy_cache/win32
	$(BIN)/mypy --platform darwin --cache-dir .mypy_cache/darwin

docs: setup ## build the manual into build/site; fails on a dead link or anchor
	$(BIN)/python -m zensical build --clean --strict

LOWEST := $(BUILD)/lowest

# The lowest versions have wheels for the lowest Python; a newer one would have to compile them.
$(LOWEST)/ready: requirements/lowest.lock pyproject.toml
	$(PYTHON) -m venv --clear $(LOWEST)
	$(LOWEST)/bin/python -m pip install --quiet --disable-pip-version-check --no-compile --require-hashes -r $<
	$(LOWEST)/bin/python -m pip install --quiet --disable-pip-version-check --no-deps --no-build-isolation --editable .
	touch $@

# The tests nearest to each dependency. A new dependency adds its tests here.
# msgspec, orjson, pynacl
NEAREST := feed wire/test_boxstream.py wire/test_discovery.py wire/test_handshake.py
# apsw
NEAREST += $(patsubst %,store/test_%.py,disk failures local log migrations opening readonly released views) \
	$(patsubst %,store/maintenance/test_%.py,backup repair) apps/test_plans.py apps/social/test_search.py
# jinja2, markdown-it-py, nh3, python-multipart, starlette, uvicorn
NEAREST += text apps/social/test_pages_files.py \
	$(patsubst %,web/test_%.py,access errors files forms guard languages live markdown render_cache safety server templates)
# babel, click
NEAREST += words/test_words.py $(patsubst %,cli/test_%.py,commands output terminal tree)
# h11, socksio, wsproto; pillow, pillow-heif; segno
NEAREST += node/net/transports node/attachments features/invites/test_qr.py
# uvicorn and wsproto together
NEAREST += features/sites/test_site_refusals.py
# mnemonic, shamir-mnemonic
NEAREST += features/recovery/test_words.py features/recovery/test_slip39.py
# acme, cryptography, josepy, requests; webpush
NEAREST += features/https/test_failing_authority.py features/https/test_renewal_info.py \
	features/https/test_issued_certificates.py::test_obtained_kept_and_renewed \
	apps/activity/test_push.py::test_slow_failing_and_gone_services_affect_only_their_phone
# pyserial
NEAREST += features/radio/test_modem.py
# platformdirs, psutil, structlog
NEAREST += api/test_calls.py node/test_home.py node/net/test_lan.py
# distributed, matplotlib, numba, numpy, scipy
NEAREST += $(patsubst %,research/test_%.py,arrays commands graphs summaries) \
	research/test_sweeps.py::test_a_cluster_gives_the_same_bytes_and_its_loss_is_reported
# The same calls of the libraries as in the other cases of these tests.
REPEATED := web/test_languages.py::test_every_page_in_every_language web/test_safety.py::test_any_text_is_inert \
	cli/test_tree.py::test_wrong_option_is_one_object_with_json web/test_languages.py::test_pages_use_plain_words

# Old libraries may use what new ones beside them deprecate.
lowest: $(LOWEST)/ready ## unit tests with the lowest versions that pyproject.toml allows
	$(LOWEST)/bin/pytest $(PARALLEL) -W ignore::DeprecationWarning $(addprefix tests/,$(NEAREST)) \
		$(patsubst %,--deselect 'tests/%',$(REPEATED))

## Installing and building

setup: $(READY) ## install Lichen, the libraries of the lab and the development tools into .venv

# A change of .python-version replaces the environment.
$(VENV)/created: .python-version
	$(PYTHON) -c 'import sys; sys.exit("Lichen needs Python 3.14 or newer; set PYTHON=...") if sys.version_info < (3, 14) else None'
	$(PYTHON) -m venv --clear $(VENV)
	touch $@

PIP_INSTALL := $(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile
UV_INSTALL := $(BIN)/python -m uv pip install --quiet --system-certs --python $(BIN)/python
EDITABLE := --no-deps --no-build-isolation --editable .
# With the extra `hosting`, so that a founder can get a certificate without installing more.
RUN_LOCKS := requirements/hosting.lock requirements/build.lock

$(RUNNABLE): $(RUN_LOCKS) pyproject.toml $(VENV)/created
	$(PIP_INSTALL) --require-hashes $(addprefix -r ,$(RUN_LOCKS))
	$(PIP_INSTALL) $(EDITABLE)
	touch $@

# Without Dask, which only sweeps on a cluster need.
LAB_LOCKS := requirements/base.lock requirements/build.lock requirements/lab.lock

$(LAB_READY): $(LAB_LOCKS) pyproject.toml $(VENV)/created
	$(PIP_INSTALL) --require-hashes $(addprefix -r ,$(LAB_LOCKS))
	$(PIP_INSTALL) $(EDITABLE)
	touch $@

# The lock files are complete. Resolving them again would refuse the override in `make lock`.
DEV_PACKAGES := --no-deps --require-hashes $(addprefix -r ,$(RUN_LOCKS) requirements/dev.lock)

# uv is several times faster, but does not read pip's settings. If it reaches no index, pip installs.
$(READY): $(RUN_LOCKS) requirements/dev.lock requirements/uv.lock pyproject.toml $(VENV)/created
	$(PIP_INSTALL) --require-hashes --only-binary uv -r requirements/uv.lock && $(UV_INSTALL) $(DEV_PACKAGES) \
		|| $(PIP_INSTALL) $(DEV_PACKAGES)
	$(PIP_INSTALL) $(EDITABLE)
	mkdir -p $(BUILD) && touch $(RUNNABLE) $@

js: setup ## install the JavaScript peers that the tests talk to, ESLint and Prettier, into build/js
	$(NEEDS) js js-programs js-lint

chromium: setup ## find Chromium; as root with LICHEN_INSTALL_PACKAGES=1, install Debian's
	$(NEEDS) chromium

INSTALLERS := $(BUILD)/installers

$(INSTALLERS)/ready: tests/install/tools.lock
	$(PYTHON) -m venv --clear $(INSTALLERS)
	$(INSTALLERS)/bin/python -m pip install --quiet --disable-pip-version-check --require-hashes -r $<
	touch $@

# uv builds the source archive, and then the wheel from that archive.
archives: $(INSTALLERS)/ready
	rm -rf dist
	$(INSTALLERS)/bin/uv build --quiet --python $(INSTALLERS)/bin/python --build-constraints requirements/build.lock --require-hashes --no-create-gitignore

dist: setup chromium archives ## build wheel and source archive into dist/; check, install and update them with uv and pipx
	$(BIN)/pytest -m campaign --timeout 900 tests/install
	@ls -l dist

clean: ## remove what setup and tests made; never a peer's data
	rm -rf $(VENV) $(BUILD) dist .mypy_cache .ruff_cache .pytest_cache .hypothesis .cache

## Benchmarks

INSTALLED := $(BUILD)/installed

$(INSTALLED)/ready: requirements/base.lock pyproject.toml $(shell find src/lichen -type f -not -name '*.pyc')
	$(PYTHON) -m venv --clear $(INSTALLED)
	$(INSTALLED)/bin/python -m pip install --quiet --disable-pip-version-check --require-hashes -r requirements/base.lock
	rm -f $(BUILD)/lichen-*.whl
	$(BIN)/python -m pip wheel --quiet --disable-pip-version-check --no-deps --no-build-isolation --wheel-dir $(BUILD) .
	$(INSTALLED)/bin/python -m pip install --quiet --disable-pip-version-check --no-deps --force-reinstall $(BUILD)/lichen-*.whl
	touch $@

bench: setup js $(INSTALLED)/ready ## measure, with the baselines in the same run; prints every figure
	$(BIN)/python bench/run.py
	$(BIN)/python bench/boxes.py

BASELINES := $(BUILD)/baselines

$(BASELINES)/ready: bench/baselines.lock
	$(PYTHON) -m venv --clear $(BASELINES)
	$(BASELINES)/bin/python -m pip install --quiet --disable-pip-version-check --require-hashes -r $<
	touch $@

bench-api: setup js $(INSTALLED)/ready ## measure streams, publishing and import, ssb-server and ssb-db2 in the same run
	$(BIN)/python bench/api.py $(PARTS)

bench-attachments: setup js chromium ## measure files: over the network, and until a picture is seen
	$(BIN)/python bench/attachments.py

bench-backup: setup ## measure encrypted backups beside plain ones, and the size of a host's
	$(BIN)/python bench/backup.py
	$(BIN)/python bench/host_backup.py

bench-failures: setup ## the board of seven failures with 1,000 peers, into build/failures
	$(BIN)/lichen lab failures --out build/failures $(if $(filter 1,$(LICHEN_BENCH_SMALL)),--small --seeds 1)

bench-git: setup js $(INSTALLED)/ready ## measure push, fetch and clone, git-ssb and plain git in the same run
	$(BIN)/python bench/git.py

bench-hosting: setup chromium $(INSTALLED)/ready ## measure a host with 30 members beside 30 ordinary peers; then with 45, 198 and in year three
	$(BIN)/python bench/hosting.py $(PARTS)

bench-lab: setup $(BASELINES)/ready ## measure the lab, beside networkx, NDlib, SimPy and Mesa on equal models
	$(BIN)/python bench/lab.py

bench-large: setup js ## sync a million messages from Lichen and from ssb-db2, also on one core; then every main page
	$(BIN)/python bench/large.py $(PARTS)

bench-light: setup chromium $(INSTALLED)/ready ## measure what a small computer notices: bytes written, CPU of commands and chat, starts
	$(BIN)/python bench/light.py $(PARTS)

bench-lines: setup js $(INSTALLED)/ready ## measure files, sync and clone on a slow and a far line, beside ssb-server; needs root
	$(BIN)/python bench/lines.py $(PARTS)

bench-market: setup ## measure the market: folding and statement of 100,000 events, an offer at a neighbour, a large circle's expenses
	$(BIN)/python bench/market.py
	$(BIN)/python bench/expenses.py

bench-network: setup ## the acceptance tests of the network and their baselines, then real processes against the lab
	$(BIN)/python bench/network.py $(GATES); gates=$$?; $(BIN)/python bench/agreement.py && exit $$gates

bench-photos: setup chromium ## count the bytes of a chat with 30 photos, and of sending one, at a member's phone
	$(BIN)/python bench/photos.py

bench-radio: setup ## measure radio: packed sizes, then simulated stations beside flooding and connections
	$(BIN)/python bench/packing.py
	$(BIN)/python bench/radio.py

bench-reach: setup ## measure the time until a router has mapped a port, by each protocol; needs root
	$(BIN)/python bench/reach.py

bench-rooms: setup js ## measure rooms, pubs and invites, ssb-room and ssb-server in the same run
	$(BIN)/python bench/rooms.py
	$(BIN)/python bench/pub_crowd.py
	$(BIN)/python bench/friend_links.py

bench-search: setup js ## measure full-text search, ssb-search2 in the same run
	$(BIN)/python bench/search.py

bench-small: export LICHEN_BENCH_SMALL := 1
bench-small: setup $(INSTALLED)/ready ## run every benchmark at its smallest size, to see that it works; needs root
	$(MAKE) --jobs 1 --keep-going bench $(filter-out $@,$(shell grep -oE '^bench-[a-z]+' Makefile))
	$(BIN)/python bench/batches.py
	$(BIN)/python bench/uploads.py

bench-together: setup ## measure circles: a pledge among 1,000 people, bytes per member, the page of a question
	$(BIN)/python bench/together.py $(PARTS)

bench-web: setup js chromium $(INSTALLED)/ready ## measure the web app: pages, live updates in two browsers, start and idle
	$(BIN)/python bench/web.py $(PARTS)

## Campaigns: tests that take too long for every change

# Each run tries other cases, and prints its number.
campaign-%: export LICHEN_SLICE ?= $(shell date +%s)

campaign-full: ## `make test` and `make test-systems` at the full size, with real starts
	LICHEN_FULL_SIZE=1 $(MAKE) --jobs 1 test test-systems

DELAY_SEEDS = $(or $(SEED),$(shell $(PYTHON) -c 'import random; print(*random.sample(range(1, 10**6), 5))'))

# The cases are those of `make test`, so that the seed alone repeats a run.
campaign-delays: needs-quick ## the tests of `make test` with delays in the threads, for five seeds; SEED=... for one again
	@for seed in $(DELAY_SEEDS); do \
		echo "Delays with SEED=$$seed"; \
		LICHEN_SLICE=0 TESTS_DELAY_SEED=$$seed $(BIN)/pytest $(PARALLEL) --suite quick || exit; \
	done

campaign-namespaces: setup ## Dire Wolf at 1,200 bit/s, routers of every kind, a private Tor network; needs root
	$(BIN)/pytest --numprocesses 4 -m campaign --timeout 0 tests/namespaces

campaign-marked: setup js chromium archives ## every test that is marked `campaign`
	$(BIN)/pytest -m campaign --timeout 0 --ignore tests/browser
	$(BIN)/pytest -m campaign --timeout 0 tests/browser

WINE := $(BIN)/python tests/windows/wine.py
ON_WINDOWS := store feed wire gossip node api features library cli web system windows/inside

campaign-windows: setup js chromium ## the wheel in a Windows Python under Wine: unit tests, then a user's story
	$(WINE) --install
	$(WINE) --wheel -m pytest -p no:cacheprovider -o faulthandler_timeout=280 --numprocesses 2 --dist loadfile \
		$(addprefix tests/,$(ON_WINDOWS)); \
		units=$$?; $(BIN)/pytest -m campaign --timeout 1800 tests/windows/story && exit $$units

campaign-git: setup js ## real histories to and from git-ssb, and a peer killed in a push
	$(BIN)/pytest -m campaign --timeout 0 tests/apps/git tests/interop/test_git.py

campaign-canonical: setup js ## one million values and messages compared with V8
	LICHEN_CANONICAL_COUNT=1000000 LICHEN_QUICK_COUNT=3000000 $(BIN)/pytest --timeout 0 tests/feed/test_quick.py tests/interop/test_canonical.py tests/interop/test_verdicts.py

campaign-lab: setup ## thousands of simulations with faults, and every planted bug until it is found
	LICHEN_FULL_SIZE=1 LICHEN_LAB_SEEDS=1000 $(BIN)/pytest -m "" --timeout 0 -s tests/lab/faults
	$(BIN)/pytest -m campaign tests/research

campaign-together: setup ## histories of circles: 11,000 with partitions and liars, 800 against an independent count; fuzzing
	LICHEN_FULL_SIZE=1 $(BIN)/pytest -m "" --timeout 0 -s tests/apps/circles/test_histories.py \
		tests/apps/circles/test_outcomes.py tests/apps/circles/test_rules.py tests/fuzz/test_circles.py

campaign-street: setup ## a whole street: each event for each role, then 500 lives; a failing one is shortened
	$(BIN)/python tests/street/runner.py --campaign 500

campaign-crash: setup ## 10,000 power cuts and 2,000 kills of the real peer, half with members' stores; SEED=... for the same again
	$(BIN)/python tests/crash/power/power.py --cuts 10000 $(if $(SEED),--seed $(SEED))
	$(BIN)/python tests/crash/kills/kills.py --kills 2000 $(if $(SEED),--seed $(SEED))
	LICHEN_FULL_SIZE=1 $(BIN)/pytest -m "" tests/crash/power

campaign-damage: setup ## 800 randomly damaged data folders, half of them members', checked or healed
	LICHEN_DAMAGE_SEEDS=100 $(BIN)/pytest tests/store/maintenance/test_random_damage.py

campaign-fuzz: setup ## the fuzz targets for long: every parser, any bytes
	LICHEN_FUZZ_EXAMPLES=200000 $(BIN)/pytest --timeout 0 tests/fuzz

campaign-wired: setup ## 50 peers with real crypto on every link leave the trace of the sealed run
	LICHEN_WIRED_PEERS=50 $(BIN)/pytest --timeout 0 tests/lab/conformance/test_wired.py

NEWEST := $(BUILD)/newest
NEWEST_VERSION := 3.15
NEWEST_CONDA := $(BUILD)/python$(NEWEST_VERSION)/bin/python
NEWEST_PYTHON ?= $(or $(shell python$(NEWEST_VERSION) -c 'import sys; print(sys.executable)' 2>/dev/null),$(NEWEST_CONDA))

$(NEWEST_CONDA):
	@command -v micromamba >/dev/null || { echo "Install Python $(NEWEST_VERSION) or micromamba, or set NEWEST_PYTHON=..."; exit 1; }
	micromamba create --quiet --yes --prefix $(abspath $(@D)/..) --override-channels --channel conda-forge python=$(NEWEST_VERSION)

# With glibc before 2.39, pip compiles orjson for this Python, which needs Rust.
campaign-newest: ## unit tests with the newest Python: NEWEST_PYTHON=..., else on PATH, else from conda-forge
	$(if $(filter $(NEWEST_CONDA),$(NEWEST_PYTHON)),$(MAKE) $(NEWEST_CONDA))
	$(MAKE) unit PYTHON=$(NEWEST_PYTHON) VENV=$(NEWEST) READY=$(NEWEST)/tools-ready
