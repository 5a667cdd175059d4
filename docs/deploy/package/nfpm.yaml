# Defines the deb and rpm packages. "make release" sets the variables and creates bin/stage.
name: arakoon
version: ${VERSION}
arch: ${ARCH}
section: database
priority: optional
maintainer: The Arakoon authors
license: Apache-2.0
description: |-
  distributed key-value store that puts consistency first
  Every node holds all data, and an update is acknowledged when a majority has it
  on disk. This package contains the server and the command-line tool.
contents:
  - {src: bin/stage/arakoon, dst: /usr/bin/arakoon, file_info: {mode: 0755}}
  - {src: docs/deploy/arakoon.service, dst: /usr/lib/systemd/system/arakoon.service}
  - {src: docs/deploy/arakoon@.service, dst: /usr/lib/systemd/system/arakoon@.service}
  # The services must be able to read this directory, whatever the umask of "arakoon init".
  - {dst: /etc/arakoon, type: dir, file_info: {mode: 0755}}
  - {src: docs/deploy/package/logrotate, dst: /etc/logrotate.d/arakoon, type: config|noreplace, file_info: {mode: 0644}}
  - {src: docs/deploy/package/default, dst: /etc/default/arakoon, type: config|noreplace}
  - {src: bin/stage/arakoon.1.gz, dst: /usr/share/man/man1/arakoon.1.gz}
  - {src: bin/stage/bash, dst: /usr/share/bash-completion/completions/arakoon}
  - {src: bin/stage/fish, dst: /usr/share/fish/vendor_completions.d/arakoon.fish}
  - {src: bin/stage/zsh, dst: /usr/share/zsh/vendor-completions/_arakoon, packager: deb}
  - {src: bin/stage/zsh, dst: /usr/share/zsh/site-functions/_arakoon, packager: rpm}
  - {src: docs/*.md, dst: /usr/share/doc/arakoon/}
  - {src: docs/getting-started/*.md, dst: /usr/share/doc/arakoon/getting-started/}
  - {src: docs/guides/*.md, dst: /usr/share/doc/arakoon/guides/}
  - {src: docs/operations/*.md, dst: /usr/share/doc/arakoon/operations/}
  - {src: docs/reference/*.md, dst: /usr/share/doc/arakoon/reference/}
  - {src: docs/internals/*.md, dst: /usr/share/doc/arakoon/internals/}
  - {src: LICENSE, dst: /usr/share/doc/arakoon/copyright}
scripts:
  postinstall: docs/deploy/package/postinstall.sh
  preremove: docs/deploy/package/preremove.sh
  postremove: docs/deploy/package/postremove.sh
overrides:
  deb:
    depends: [passwd]
    recommends: [logrotate]
  rpm:
    depends: [/usr/sbin/useradd]
    recommends: [logrotate]
rpm:
  buildhost: localhost # a fixed host name keeps the package reproducible
