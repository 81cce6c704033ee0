# The manual's site, built with Zensical: make docs.
site_name: Lichen
site_description: The manual of Lichen, a Secure Scuttlebutt peer
site_dir: build/site
use_directory_urls: false

exclude_docs: |
  *.py
  __pycache__/

theme:
  font: false # web fonts would come from another host
  features:
    - content.code.copy
    - navigation.footer
    - navigation.sections
    - search.highlight
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate

# Only syntax that git hosts render too.
markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3

nav:
  - index.md
  - Tutorials:
      - tutorials/first-hour.md
      - tutorials/first-app.md
  - Guides:
      - guides/install.md
      - guides/desktop.md
      - guides/posts.md
      - guides/reading.md
      - guides/people.md
      - guides/moderation.md
      - guides/private.md
      - guides/devices.md
      - guides/circles.md
      - guides/poster.md
      - guides/street.md
      - guides/hosted.md
      - guides/gatherings.md
      - guides/market.md
      - guides/git.md
      - guides/connections.md
      - guides/reach.md
      - guides/offline.md
      - guides/radio.md
      - guides/recovery.md
      - guides/backup.md
      - guides/shares.md
      - guides/coming-back.md
      - guides/moving.md
      - guides/troubleshooting.md
      - guides/migration.md
      - guides/servers.md
      - guides/scripting.md
      - guides/apps.md
  - Reference:
      - reference/commands.md
      - reference/settings.md
      - reference/input.md
      - reference/circles.md
      - reference/certificates.md
      - reference/api.md
      - reference/sdk.md
      - reference/library.md
      - reference/messages.md
      - reference/radio.md
      - reference/ssb-server.md
      - reference/compatibility.md
      - reference/systems.md
      - reference/figures.md
  - Explanation:
      - explanation/ideas.md
      - explanation/replication.md
      - explanation/storage.md
      - explanation/threats.md
      - explanation/privacy.md
      - explanation/together.md
      - explanation/market.md
      - explanation/lab.md
      - explanation/glossary.md
