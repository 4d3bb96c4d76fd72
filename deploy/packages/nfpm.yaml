# The .deb and .rpm packages. scripts/package.sh sets the variables, and runs nfpm next to the
# directory "files", which holds the files for one architecture.
name: parley
arch: ${GOARCH}
version: ${VERSION}
version_schema: none
section: science
priority: optional
maintainer: The authors of Parley <root@localhost>
license: Apache-2.0
description: |
  distributed trainer of machine-learning models
  Parley trains models on data that is too large for one process, on one
  machine or on a cluster, with identical results. This package contains the
  command and a service that runs an agent.

contents:
  - {src: files/parley, dst: /usr/bin/parley, file_info: {mode: 0755}}
  - {src: files/systemd/parley.service, dst: /usr/lib/systemd/system/parley.service}
  # It may contain a token and other credentials, so only root can read it.
  - {src: files/systemd/parley.default, dst: /etc/default/parley, type: config|noreplace, file_info: {mode: 0640}}
  - {src: files/man/*.gz, dst: /usr/share/man/man1/}
  - {src: files/completions/parley.bash, dst: /usr/share/bash-completion/completions/parley}
  - {src: files/completions/_parley, dst: /usr/share/zsh/vendor-completions/_parley, packager: deb}
  - {src: files/completions/_parley, dst: /usr/share/zsh/site-functions/_parley, packager: rpm}
  - {src: files/completions/parley.fish, dst: /usr/share/fish/vendor_completions.d/parley.fish}
  - {src: files/LICENSES.txt, dst: /usr/share/doc/parley/copyright}
  - {src: files/parley.cdx.json, dst: /usr/share/doc/parley/parley.cdx.json}

overrides:
  deb:
    depends: [passwd, init-system-helpers]
    scripts: {postinstall: deploy/packages/deb/postinst, preremove: deploy/packages/deb/prerm, postremove: deploy/packages/deb/postrm}
  rpm:
    depends: [shadow-utils]
    scripts: {postinstall: deploy/packages/rpm/post, preremove: deploy/packages/rpm/preun, postremove: deploy/packages/rpm/postun}

deb:
  compression: xz
rpm:
  compression: xz
  buildhost: localhost
