# The manual as a site: run scripts/docs. The navigation is that of docs/README.md.
site_name: dstorage
site_dir: .build/docs/site
hooks:
  - scripts/site/hooks.py
not_in_nav: |
  /decisions/0*
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  custom_dir: scripts/site/theme
  font: false
  features: [content.code.copy, navigation.footer, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate

plugins:
  - search:
      # Also finds the names in NAME=value and s3:Action.
      separator: '[\s\-,:=()/]+|\.(?!\w)'

markdown_extensions:
  - pymdownx.superfences
  - sane_lists
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
