#!/usr/bin/env bash
# Tests the packages in clean Debian containers with systemd: three machines install them, form a cluster and train.
# During the job all of them are upgraded and then restarted at once; the model must match a single-process run.
# The packages are then removed and purged. The .rpm is tested on a fourth machine. Takes a few minutes.
#
#   scripts/packages-test.sh DIR [BEFORE]         DIR is the output of scripts/package.sh for this commit. BEFORE is a .deb to upgrade from
#                                                 (default: the new one, with version 0.0.1)
#
# Needs Docker, debootstrap and root, and skips the container tests without them. The Debian image, parley-test-systemd,
# is built once and kept. Use a disposable machine: under cgroup v1, the containers' systemd adds empty directories to the
# host's /sys/fs/cgroup, and leaves that mounted read-only.
set -euo pipefail
export LC_ALL=C

fail() {
	echo "failed: $*" >&2
	exit 1
}

[ $# -ge 1 ] && [ $# -le 2 ] || { sed -n '6,7s/^# *//p' "$0" >&2; exit 2; }
packages=$(cd "$1" && pwd) before=$(realpath "${2:-/}")
cd "$(dirname "$0")/.."
architecture=$(go env GOARCH)
deb=$(compgen -G "$packages/parley_*_$architecture.deb") || fail "$1 has no .deb for $architecture"
rpm=$(compgen -G "$packages/parley-*.$(uname -m).rpm") || fail "$1 has no .rpm for $(uname -m)"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

echo "== the same bytes from another folder"
(cd "$packages" && sha256sum --check --quiet SHA256SUMS) || fail "SHA256SUMS"
git clone --quiet . "$work/clone"
"$work/clone/scripts/package.sh" "$work/again" "$architecture" >/dev/null
rm "$work/again/SHA256SUMS"
for file in "$work/again"/*; do cmp "$file" "$packages/${file##*/}" || fail "$1 is not of this commit, or the bytes depend on the folder"; done
rm -rf "$work/clone" "$work/again"

for tool in docker debootstrap; do
	command -v "$tool" >/dev/null || { echo "skipped: there is no $tool here"; exit 0; }
done
docker info >/dev/null 2>&1 || { echo "skipped: no Docker engine answers"; exit 0; }

image=parley-test-systemd project=pkg-test-$$ epochs=${EPOCHS:-2500}
machines=(one two three rpm)
finish() {
	local machine
	for machine in "${machines[@]}"; do docker rm -fv "$project-$machine" >/dev/null 2>&1 || true; done
	docker network rm "$project" >/dev/null 2>&1 || true
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

if ! docker image inspect "$image" >/dev/null 2>&1; then
	echo "== make an image of Debian with systemd"
	mirror=$(apt-get indextargets --format '$(SITE)' | head -n 1)
	debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,rpm bookworm "$work/debian" "$mirror" >"$work/debootstrap.log" ||
		fail "debootstrap: $(tail -n 3 "$work/debootstrap.log")"
	tar -C "$work/debian" --exclude './var/cache/apt/archives/*.deb' -c . | docker import - "$image" >/dev/null
	rm -rf "$work/debian"
fi

# on MACHINE COMMAND... The token is that of the cluster's first machine.
on() { docker exec --env PARLEY_TOKEN=@/var/lib/parley/security/admin.token "$project-$1" "${@:2}"; }

# each COMMAND... runs a command on the three machines of the cluster, at the same time.
each() {
	local machine pids=() pid
	for machine in one two three; do
		on "$machine" "$@" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || fail "$*"; done
}

# within SECONDS WHAT COMMAND...: polls until the command succeeds.
within() {
	local deadline=$((SECONDS + $1)) what=$2
	shift 2
	until "$@" >/dev/null 2>&1; do
		[ "$SECONDS" -lt "$deadline" ] || fail "$what has not come in time"
		sleep 0.5
	done
}

address() { docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$project-$1"; }
cluster_of() { [ "$(on one parley status --cluster "$seed" | grep -c 'ps,trainer')" = "$1" ]; }
job_is() { on one parley status --cluster "$seed" | grep -q "^$job  *$1 "; }
why() { on one parley job why "$job" --cluster "$seed"; }
hash_of() { sed -n 's/^ *"model_sha256": "\(.*\)",*$/\1/p' "$work/shared/$1/report.json"; }

# as_user ARGUMENTS... runs parley as the user of the service, who writes the outputs of jobs.
as_user() { docker exec --user parley --env PARLEY_TOKEN=@/var/lib/parley/security/admin.token "$project-one" parley "$@"; }

mkdir "$work/shared"
cp experiments/a9a/job.yaml experiments/a9a/*.zst "$work/shared"
cp "$deb" "$work/shared/new.deb"
cp "$rpm" "$work/shared/new.rpm"
if [ "$before" != / ]; then
	cp "$before" "$work/shared/before.deb"
else
	dpkg-deb -R "$deb" "$work/before"
	sed -i 's/^Version: .*/Version: 0.0.1/' "$work/before/DEBIAN/control"
	dpkg-deb --root-owner-group -Z gzip -b "$work/before" "$work/shared/before.deb" >/dev/null
fi
chmod 1777 "$work" "$work/shared"

echo "== start four machines"
docker network create "$project" >/dev/null
for machine in "${machines[@]}"; do
	# These rights are for systemd, which needs them to shut services in.
	docker run -d --name "$project-$machine" --network "$project" --cap-add SYS_ADMIN --security-opt seccomp=unconfined --security-opt apparmor=unconfined \
		--tmpfs /run --tmpfs /run/lock --tmpfs /tmp:exec,mode=1777 -v /sys/fs/cgroup:/sys/fs/cgroup:rw -v "$work/shared:/shared" -e container=docker "$image" /sbin/init >/dev/null
done
for machine in "${machines[@]}"; do within 60 "systemd of machine $machine" on "$machine" systemctl is-system-running; done

echo "== install"
each apt-get install -qq /shared/before.deb >/dev/null 2>&1
each parley health >/dev/null
echo "== a cluster of three"
seed=$(address one):7700
for machine in one two three; do
	flags="--http 127.0.0.1:7780 --bind $(address "$machine"):7700"
	if [ "$machine" != one ]; then
		flags+=" --join $seed --roles ps,trainer"
		on "$machine" sed -i "\$ a PARLEY_TOKEN=$(on one cat /var/lib/parley/security/join.token)" /etc/default/parley
	fi
	on "$machine" sed -i "s/^PARLEY_AGENT_FLAGS=.*/PARLEY_AGENT_FLAGS=\"$flags\"/" /etc/default/parley
	on "$machine" systemctl restart parley
done
within 30 "a cluster of three" cluster_of 3
for file in /etc/default/parley /var/lib/parley/security/join.token; do
	if docker exec --user nobody "$project-one" cat "$file" >/dev/null 2>&1; then fail "everybody can read the token in $file"; fi
done

echo "== a mistake in the settings"
on three cp /etc/default/parley /root/settings
on three sed -i 's/^PARLEY_AGENT_FLAGS=.*/PARLEY_AGENT_FLAGS="--max-jobs none"/' /etc/default/parley
if on three systemctl restart parley 2>/dev/null; then fail "systemctl says that the agent has started with wrong settings"; fi
[ "$(on three systemctl is-active parley)" = failed ] || fail "the service goes on trying wrong settings"
on three cp /root/settings /etc/default/parley
on three systemctl restart parley
within 30 "a cluster of three" cluster_of 3

echo "== train"
run=("run.epochs=$epochs" run.checkpoint.every=2s)
as_user train /shared/job.yaml "${run[@]}" output=/shared/alone >/dev/null 2>"$work/alone.log" || fail "train: $(tail -n 3 "$work/alone.log")"
job=$(as_user train /shared/job.yaml "${run[@]}" run.checkpoint.to=/shared/checkpoints output=/shared/together --cluster "$seed" --detach)
within 60 "the job's start" job_is training

echo "== upgrade while the job runs"
for machine in one two three; do on "$machine" apt-get install -qq /shared/new.deb >/dev/null 2>&1; done
within 30 "the cluster after the upgrade" cluster_of 3
on two grep -q -- --join /etc/default/parley || fail "the upgrade has changed the settings"
within 30 "the job after the upgrade" job_is training

echo "== restart all while the job runs"
each systemctl restart parley
within 30 "the cluster after the restart" cluster_of 3
within 30 "the job after the restart" job_is training
as_user wait "$job" --cluster "$seed" >/dev/null || fail "the job: $(why)"
why | grep -E '  (failure|recovery|restore|end) ' || true
for output in alone together; do within 30 "the model in /shared/$output" test -e "$work/shared/$output/report.json"; done
[ "$(hash_of alone)" = "$(hash_of together)" ] || fail "the model is another than that of one process"

echo "== remove and purge"
each apt-get remove -qq parley >/dev/null 2>&1
for machine in one two three; do
	if on "$machine" pidof parley; then fail "the agent runs on without its package"; fi
	on "$machine" test -d /var/lib/parley/jobs -a -e /etc/default/parley || fail "remove has taken the state or the settings"
done
each apt-get purge -qq parley >/dev/null 2>&1
left=$(on one find / -xdev -name '*parley*' -not -path '/proc/*' -not -path '/shared/*' -not -path '/var/log/*')
[ -z "$left" ] || fail "purge has left $left"

echo "== the .rpm"
on rpm rpm --install --nodeps /shared/new.rpm
on rpm systemctl start parley
on rpm parley health >/dev/null || fail "the agent of the .rpm is not ready"
before=$(on rpm pidof parley)
on rpm rpm --upgrade --force --nodeps /shared/new.rpm
[ "$(on rpm pidof parley)" != "$before" ] || fail "the upgrade has not restarted the agent"
on rpm rpm --erase parley
if on rpm pidof parley; then fail "the agent runs on without its .rpm"; fi
on rpm test -d /var/lib/parley || fail "rpm has removed the state"
echo "all as it should be"
