#!/usr/bin/env bash
# Builds the container image from scratch: one static binary, its licenses and the public certificate authorities, run by a
# numeric user. The image is reproducible from the binary and the commit.
# Needs Go and GNU tar, and docker unless the image is written to a file.
#
#   scripts/image.sh [NAME [FILE]]      default parley:latest; FILE is an archive for "docker load" that is written instead
#                                       PARLEY=path/to/parley uses that static binary instead of building one
set -euo pipefail
export LC_ALL=C TZ=UTC0
cd "$(dirname "$0")/.."

name=${1:-parley:latest}
if [ $# -gt 2 ] || [[ $name == -* ]]; then
	echo "usage: scripts/image.sh [NAME [FILE]]" >&2
	exit 2
fi
[[ ${name##*/} == *:* ]] || name+=:latest
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# packed FOLDER FILE... prints a tar archive that does not depend on this machine.
seconds=$(git log -1 --format=%ct 2>/dev/null || echo 0)
packed() {
	tar --create --format=gnu --sort=name --mtime="@$seconds" --owner=0 --group=0 --numeric-owner --directory "$@"
}

# The folders that the image's user writes; a new named volume that is mounted there is his too.
mkdir -p "$work/root/data" "$work/root/checkpoints" "$work/root/tmp" "$work/root/bin" "$work/root/licenses" "$work/root/etc/ssl/certs"
if [ -n "${PARLEY:-}" ]; then
	cp "$PARLEY" "$work/root/bin/parley"
else
	CGO_ENABLED=0 go build -trimpath -o "$work/root/bin/parley" ./cmd/parley
fi
scripts/licences.sh >"$work/root/licenses/parley"
# Go reads this directory in addition to SSL_CERT_FILE, so a private authority does not displace the public ones.
GOOS='' GOARCH='' go -C tools run -trimpath ./cabundle >"$work/root/etc/ssl/certs/ca-certificates.crt"
cat >>"$work/root/licenses/parley" <<TEXT

/etc/ssl/certs/ca-certificates.crt has the certificates of Mozilla's root store, under the Mozilla Public License 2.0 above.
Their source is lib/ckfw/builtins/certdata.txt at https://hg.mozilla.org/projects/nss.
TEXT
chmod -R u=rwX,go=rX "$work/root"
chmod 755 "$work/root/bin/parley"
chmod 1777 "$work/root/tmp" "$work/root/data" "$work/root/checkpoints"
packed "$work/root" bin checkpoints data etc licenses tmp >"$work/layer.tar"
layer=$(sha256sum <"$work/layer.tar" | cut -d ' ' -f 1)

version=$(sed -n 's/^const Release = "\(.*\)"$/\1/p' internal/net/protocol/protocol.go)
revision=$(git rev-parse HEAD 2>/dev/null || echo unknown)
if [ "$revision" != unknown ] && ! git diff --quiet HEAD 2>/dev/null; then
	revision=$revision-dirty
fi
# The health check asks whether the node has a coordinator and can take part in jobs. Its times are in nanoseconds.
cat >"$work/config.json" <<JSON
{
  "architecture": "$(go env GOARCH)",
  "os": "linux",
  "created": "$(date --date="@$seconds" +%Y-%m-%dT%H:%M:%SZ)",
  "config": {
    "User": "65532:65532",
    "WorkingDir": "/data",
    "Env": ["PATH=/bin", "HOME=/data", "TMPDIR=/tmp"],
    "ExposedPorts": {"7700/tcp": {}, "7701/tcp": {}, "7701/udp": {}, "7780/tcp": {}},
    "Healthcheck": {"Test": ["CMD", "/bin/parley", "health"], "Interval": 5000000000, "Timeout": 5000000000, "StartPeriod": 10000000000, "Retries": 3},
    "Entrypoint": ["/bin/parley"],
    "Cmd": ["agent", "--data-dir", "/data", "--http", "127.0.0.1:7780"],
    "Labels": {
      "org.opencontainers.image.title": "parley",
      "org.opencontainers.image.description": "Distributed training of machine-learning models with parameter servers",
      "org.opencontainers.image.licenses": "$(sed -n 's/^license = "\(.*\)"$/\1/p' pyproject.toml)",
      "org.opencontainers.image.version": "$version",
      "org.opencontainers.image.revision": "$revision"
    }
  },
  "rootfs": {"type": "layers", "diff_ids": ["sha256:$layer"]}
}
JSON
tags="\"$name\""
if [ "$name" = parley:latest ]; then
	tags+=", \"parley:$version\""
fi
printf '[{"Config": "config.json", "RepoTags": [%s], "Layers": ["layer.tar"]}]\n' "$tags" >"$work/manifest.json"
chmod 644 "$work"/*.json "$work/layer.tar"
packed "$work" config.json layer.tar manifest.json >"$work/image.tar"
if [ -n "${2:-}" ]; then
	mv "$work/image.tar" "$2"
else
	docker load --quiet --input "$work/image.tar" >/dev/null
fi
echo "$name  version $version, revision $revision, $(wc -c <"$work/layer.tar" | awk '{ printf "%.1f MB", $1 / 1e6 }')"
