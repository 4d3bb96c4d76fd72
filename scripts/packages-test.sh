#!/usr/bin/env bash
# Tests the packages in clean Debian containers with systemd: three machines install them, form a cluster and train.
# During the job all of them are upgraded and then restarted at once; the model must match a single-process run.
# The packages are then removed and purged. The .rpm is tested on a fourth machine. Takes a few minutes.
#
#   scripts/packages-test.sh DIR [BEFORE]       DIR is the output of scripts/package.sh for this commit. BEFORE is a .deb
#                                               to upgrade from (default: the new one, with version 0.0.1)
#   scripts/packages-test.sh --rebuild DIR      only checks that another clone builds the same bytes; needs no containers
#
# Needs Debian, root, debootstrap, and a Docker engine with cgroup v2. Without the last three it exits at once with 2.
# Packages are installed only in the containers. These have cgroup namespaces of their own, and see nothing of the host's
# files but a temporary directory. That directory, the containers, their network and their image are removed at the end.
set -euo pipefail
export LC_ALL=C

fail() {
	echo "failed: $*" >&2
	exit 1
}

refuse() {
	echo "cannot test the packages here: $*" >&2
	exit 2
}

# require_isolation ends the script unless systemd can run in a container without changing the host.
require_isolation() {
	local tool version
	for tool in docker debootstrap unshare; do
		command -v "$tool" >/dev/null || refuse "$tool is not installed"
	done
	version=$(docker info --format '{{.CgroupVersion}}' 2>/dev/null) || refuse "no Docker engine answers"
	# Only with the single hierarchy of v2 is all that systemd creates certain to be below its container's own cgroup.
	[ "$version" = 2 ] || refuse "Docker does not use cgroup v2, so systemd in a container could change the host's cgroups"
	unshare --mount --pid --fork true 2>/dev/null || refuse "debootstrap needs root, and the right to create namespaces"
}

only_rebuild=false
if [ "${1:-}" = --rebuild ]; then
	only_rebuild=true
	shift
fi
if [ $# -lt 1 ] || [ $# -gt 2 ] || [[ $1 == -* ]]; then
	sed -n '6,8s/^#   //p' "$0" >&2
	exit 2
fi
"$only_rebuild" || require_isolation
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

if "$only_rebuild"; then exit 0; fi

project=pkg-test-$$
image=parley-$project
epochs=${EPOCHS:-2500}
machines=(one two three rpm)
finish() {
	local machine
	for machine in "${machines[@]}"; do docker rm -fv "$project-$machine" >/dev/null 2>&1 || true; done
	docker network rm "$project" >/dev/null 2>&1 || true
	docker image rm "$image" >/dev/null 2>&1 || true
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

echo "== make an image of Debian with systemd"
# shellcheck disable=SC2016 # $(SITE) is a field of apt
mirror=$(apt-get indextargets --format '$(SITE)' | sed -n 1p)
# debootstrap mounts /proc and /sys in the new root, and runs programs there. Both end with these namespaces.
unshare --mount --pid --fork --kill-child --mount-proc \
	debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,rpm bookworm "$work/debian" "$mirror" >"$work/debootstrap.log" ||
	fail "debootstrap: $(tail -n 3 "$work/debootstrap.log")"
tar -C "$work/debian" --exclude './var/cache/apt/archives/*.deb' -c . | docker import - "$image" >/dev/null
rm -rf "$work/debian"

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
# Docker mounts a container's own cgroup read-only, but systemd must create cgroups below it. A remount with "bind" changes
# only the container's mount. It is made only at the root of a cgroup v2 namespace.
boot='grep -qx 0::/ /proc/self/cgroup && mount -o remount,bind,rw /sys/fs/cgroup && exec /sbin/init'
docker network create "$project" >/dev/null
for machine in "${machines[@]}"; do
	# systemd needs these rights to put services into sandboxes.
	docker run -d --name "$project-$machine" --network "$project" --cgroupns private \
		--cap-add SYS_ADMIN --security-opt seccomp=unconfined --security-opt apparmor=unconfined \
		--tmpfs /run --tmpfs /run/lock --tmpfs /tmp:exec,mode=1777 -v "$work/shared:/shared" \
		-e container=docker "$image" sh -c "$boot" >/dev/null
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
for machine in one two three; do on "$machine" systemctl stop parley; done # the coordinator first
each apt-get install -qq /shared/new.deb >/dev/null 2>&1
for machine in one two three; do
	if on "$machine" pidof parley; then fail "the upgrade has started the agent"; fi
done
each systemctl start parley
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
on rpm systemctl stop parley
on rpm rpm --upgrade --force --nodeps /shared/new.rpm
if on rpm pidof parley; then fail "the upgrade has started the agent of the .rpm"; fi
on rpm systemctl start parley
on rpm rpm --erase parley
if on rpm pidof parley; then fail "the agent runs on without its .rpm"; fi
on rpm test -d /var/lib/parley || fail "rpm has removed the state"
echo "all as it should be"
