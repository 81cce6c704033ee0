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

plugins:
  - search
  - redirects:
      redirect_maps:
        explanation/privacy.md: explanation/threats.md
        guides/desktop.md: guides/install.md
        reference/circles.md: explanation/together.md

nav:
  - index.md
  - Start:
      - guides/install.md
      - tutorials/first-hour.md
      - guides/demo.md
      - explanation/scuttlebutt.md
      - guides/questions.md
  - Everyday use:
      - guides/hosted.md
      - guides/circles.md
      - guides/nearby.md
      - guides/android.md
      - guides/poster.md
      - guides/private.md
      - guides/gatherings.md
      - guides/expenses.md
      - guides/market.md
      - guides/posts.md
      - guides/reading.md
      - guides/people.md
      - guides/moderation.md
      - guides/devices.md
  - Connect:
      - guides/connections.md
      - guides/reach.md
      - guides/offline.md
      - guides/radio.md
  - Stay safe:
      - explanation/threats.md
      - guides/recovery.md
      - guides/backup.md
      - guides/shares.md
      - guides/coming-back.md
      - guides/moving.md
      - guides/troubleshooting.md
  - Run a server:
      - guides/street.md
      - guides/addresses.md
      - guides/move-host.md
      - guides/host-gone.md
      - guides/servers.md
      - guides/rooms.md
      - guides/proxy.md
      - guides/migration.md
  - Program:
      - tutorials/terminal.md
      - guides/scripting.md
      - guides/git.md
      - reference/library.md
      - tutorials/first-app.md
      - guides/apps.md
  - Reference:
      - Commands:
          - reference/commands.md
          - reference/commands/identity-and-data.md
          - reference/commands/moderate.md
          - reference/commands/more.md
          - reference/commands/peer-and-connections.md
          - reference/commands/read.md
          - reference/commands/ways-to-meet.md
          - reference/commands/write.md
          - reference/commands/article.md
          - reference/commands/blob.md
          - reference/commands/bookmark.md
          - reference/commands/bundle.md
          - reference/commands/circle.md
          - reference/commands/config.md
          - reference/commands/desktop.md
          - reference/commands/devices.md
          - reference/commands/gathering.md
          - reference/commands/git.md
          - reference/commands/group.md
          - reference/commands/host.md
          - reference/commands/identity.md
          - reference/commands/invitation.md
          - reference/commands/invite.md
          - reference/commands/lab.md
          - reference/commands/market.md
          - reference/commands/mirror.md
          - reference/commands/moves.md
          - reference/commands/poll.md
          - reference/commands/poster.md
          - reference/commands/pub.md
          - reference/commands/radio.md
          - reference/commands/reach.md
          - reference/commands/room.md
          - reference/commands/rooms.md
          - reference/commands/service.md
          - reference/commands/shares.md
          - reference/commands/tag.md
          - reference/commands/token.md
      - reference/settings.md
      - reference/input.md
      - reference/limits.md
      - reference/technical-limits.md
      - reference/certificates.md
      - reference/api.md
      - reference/sdk.md
      - reference/messages.md
      - reference/circle-rules.md
      - reference/beeps.md
      - reference/radio.md
      - reference/ssb-server.md
      - reference/compatibility.md
      - reference/systems.md
      - reference/figures.md
      - explanation/glossary.md
  - Design:
      - explanation/ideas.md
      - explanation/replication.md
      - explanation/storage.md
      - explanation/social.md
      - explanation/together.md
      - explanation/market.md
      - explanation/expenses.md
      - explanation/lab.md
