#!/usr/bin/env bash
# Mutation test of the protocol: removes one step at a time in a copy of the tree, and runs the tests that cover
# that step. Fails if a mutant passes them or does not compile.
#
# The steps of parameter servers, replicas and Raft groups are covered by simulations with many seeds. The
# coordinator's other steps each have a transcript in coordinator/testdata/stories.
#
#   scripts/mutate-protocol.sh [TEXT]    only the steps whose names contain TEXT
set -uo pipefail
export CGO_ENABLED=0 # as in README, so that its compiled packages are reused
cd "$(dirname "$0")/.." || exit
only=${1:-}
work=$(mktemp -d) || exit
trap 'rm -rf "$work"' EXIT
unnoticed=0
trap 'unnoticed=$((unnoticed + 1))' ERR # the remaining steps still run

mkdir "$work/tree"
git ls-files -z --cached --others --exclude-standard | xargs -0 cp --parents -t "$work/tree" || exit

run_test() { (cd "$work/tree" && go test -trimpath -vet=off -count=1 -run "$@") >"$work/out" 2>&1; }

# mutate NAME FILE OLD NEW EXPECTED TEST PACKAGE replaces OLD, which must occur exactly once in FILE. The test must
# then fail with EXPECTED in its output, which is kept in $work/out.
mutate() {
	local name=$1 file=$2 old=$3 new=$4 expected=$5
	shift 5
	cp "$work/tree/$file" "$work/original"
	OLD=$old NEW=$new perl -0pi -e '$n = s/\Q$ENV{OLD}\E/$ENV{NEW}/g; die "$ENV{OLD} does not occur exactly once in $ARGV\n" unless $n == 1' "$work/tree/$file" || return
	# Most mutants fail within the first seeds of a simulation. Only the others get all seeds.
	if [[ $expected != 'runs are wrong' ]] || PARLEY_SIM_RUNS=30 run_test "$@"; then
		run_test "$@"
	fi
	cp "$work/original" "$work/tree/$file"
	if grep -q '^ok' "$work/out"; then
		echo "without $name: NOT DETECTED, the test passes"
		return 1
	fi
	grep -q "$expected" "$work/out" || {
		echo "without $name: the test fails for another reason:"
		cat "$work/out"
		return 1
	}
}

# simulated PACKAGE TEST NAME FILE OLD NEW: some seeds of the simulation must fail.
simulated() {
	local package=$1 test=$2
	shift 2
	[[ $1 == *"$only"* ]] || return 0
	mutate "$@" 'runs are wrong' "$test\$" "$package" || return
	echo "without $1: $(grep -o '[0-9]* of [0-9]* runs are wrong' "$work/out" | paste -sd, | sed 's/,/, /g')"
}

sim_rounds() { simulated ./test/sim TestSameBits "$@"; }
sim_replicas() { simulated ./test/sim TestReplicas "$@"; }
sim_coordinators() { simulated ./test/sim TestCoordinators "$@"; }
sim_streams() { simulated ./test/sim TestStreams "$@"; }
sim_raft() { simulated ./node/raftgroup TestSimulated "$@"; }

transcript() {
	local story=$1
	shift
	[[ $1 == *"$only"* ]] || return 0
	mutate "$@" "FAIL: TestStories/$story" "TestStories/$story\$" ./coordinator || return
	echo "without $1: the transcript $story differs"
}

# tested PACKAGE TEST NAME FILE OLD NEW is for steps that simulations detect too rarely, or that are not simulated.
tested() {
	local package=$1 test=$2
	shift 2
	[[ $1 == *"$only"* ]] || return 0
	mutate "$@" 'FAIL: Test' "$test\$" "$package" || return
	echo "without $1: $(grep -o -m 1 'FAIL: Test[A-Za-z]*' "$work/out" | cut -c 7-) fails"
}

tested_replicas() { tested ./coordinator 'TestCop(ies|iesTakeOver)' "$@"; }

sim_rounds "reads of the previous version" ps/pull.go 'r.round.parameters.readPrevious(values[:n], p.Offsets)' 'r.parameters.read(values[:n], p.Offsets)'
sim_rounds "fencing" ps/workers.go 'if term < t.terms[w] {' 'if false {'
sim_rounds "the duplicate check" ps/push.go 'if p.Round < r.next(p.Worker+param.Worker(i)) {' 'if i >= 0 && p.Round < param.Round(r.version) {'
simulated ./test/sim TestSameBitsTogether "the check that no contribution of a team is a duplicate" ps/push.go 'if known > 0 && known < team.Size {' 'if false {'

sim_streams "the search in a stream's recovered log" coordinator/streamrun.go 'return s.Log[first:]' 'if len(s.Log) > 0 { first = min(len(s.Log), int(s.learned.Segment-s.Log[0].Number)) }; return s.Log[first:]'
sim_streams "a stream's wait for restarted nodes" coordinator/prepare.go 'restarted := m.incarnation > 0' 'restarted := false'
sim_streams "the begun segment of a stream's checkpoint" coordinator/streamrun.go 's.learned = mark.Progress' 's.learned = mark.Progress; s.learned.Shards = 0'
simulated ./test/sim TestStreamEndsWhileServersJoin "the pause of moves before a stream is saved" coordinator/publish.go ' || p.stage == installing && p.final' ''
sim_streams "a stream's retries of its storage" coordinator/retries.go 'return r.now.Sub(r.first) < r.patience' 'return false'
simulated ./test/sim TestScoring "the reassignment of lost units, which streams and scoring share" coordinator/recovery.go 'units := c.units.lose(node)' 'units := 0'

sim_replicas "a replica's previous version" ps/replica.go $'	r.apply()\n	return nil' $'	r.apply()\n	r.round.hasPrevious = false\n	return nil'
sim_replicas "the wait for the replica" ps/gate.go 'if !g.closed || needs <= g.acked {' 'if true {'
sim_replicas "the wait of a push for its whole round" ps/gate.go 'g.after(g.sent+1, answer)' 'g.after(g.sent, answer)'
PARLEY_SIM_RUNS=1000 sim_replicas "the sequence number of an acknowledgement" ps/gate.go 'g.acked = max(g.acked, number)' 'g.acked = g.sent'
sim_replicas "the view in a replica's ID" internal/param/param.go 'RangeID(v%Views)<<16 | id' 'RangeID(1)<<16 | id'
tested ./coordinator TestCopyIsCancelled "cancelling a replica that a lost server was about to receive" coordinator/replicas.go 'if r.replicas[id].node != node {' 'if r.replicas[id].node != node || !r.replicas[id].ready {'
tested_replicas "the check of a replica's view" coordinator/replicas.go 'x.node == "" || x.view != view' 'x.node == ""'
sim_replicas "the check that replicas are ready" coordinator/recovery.go 'return !r.replicas[id].ready' 'return r.replicas[id].node == ""'
sim_replicas "resending the fences that a lost server has not acknowledged" coordinator/recovery.go $'	c.workers.fenceAgain()\n' ''
tested_replicas "dropping a replica that lags" coordinator/replicas.go 'r.status[id].Waited > patience' 'patience < 0'

sim_replicas "failover before a rollback" coordinator/join.go 'replaced := m.recovery.failOver(node, reason)' 'replaced := false'
sim_replicas "the replica of a range that is moving" coordinator/move.go '!= "" && !r.replicas[id].ready {' '!= "" {'
sim_replicas "replicating a moved range before workers learn of the move" coordinator/move.go 'if !r.replicas[v.id].ready {' 'if r.dropReplica(v.id); true {'
tested ./ps/psserver TestWholeCopy "holding a moved range's responses until it has a replica" ps/gate.go 'return g.fresh && !g.closed' 'return false'
sim_replicas "the previous version in the replica of a moved range" ps/handover.go 'undo && r.round != nil' 'false && r.round != nil'

sim_replicas "the wait until a decision is persisted" coordinator/order.go 'return m.GetCopy() != nil || m.GetPromote() != nil || m.GetYield() != nil || m.GetCreate() != nil' 'return m == nil'
sim_coordinators "the responses received during a coordinator failover" coordinator/adopt.go $'		take()\n' $'		_ = take\n'
tested_replicas "the workers' terms for a promoted replica" coordinator/recovery.go 'Terms: terms' 'Terms: make([]param.Term, len(terms))'
sim_coordinators "the check that a persisted replica still exists" coordinator/adopt.go 'c.ready && t.has(c.node, id.Copy(c.view))' 'c.ready'

sim_raft "the quorum" node/raftgroup/leader.go 'done = make(chan error, 1)' 'done = make(chan error, 2); done <- nil'
sim_raft "the step-down of a deposed leader" node/raftgroup/leader.go 'leads := status.RaftState == raft.StateLeader &&' 'leads := before || status.RaftState == raft.StateLeader &&'
sim_raft "an entry of the leader's own term" node/raftgroup/leader.go '&& term == c.mu.term' '&& term > 0'
sim_raft "a member in a compacted log" node/raftgroup/ready.go 'c.wal.compact(applied, members)' 'c.wal.compact(applied, &raftpb.ConfState{Voters: members.GetVoters()[1:]})'
sim_raft "the members after a restart" node/raftgroup/group.go 'if _, c.mu.members, err =' 'if _, _, err ='
sim_raft "the fsync of the log before messages are sent" node/raftgroup/log.go 'return j.file.Sync()' 'return nil'
sim_raft "the votes on disk" node/raftgroup/log.go 'errors.Join(j.append(stateRecord, r.HardState), j.memory.SetHardState(r.HardState))' 'j.memory.SetHardState(r.HardState)'
sim_raft "the fsync of a compacted log" node/raftgroup/log.go 'write(f), f.Sync()' 'write(f)'
sim_raft "the entries after a snapshot" node/raftgroup/log.go 'if last > index {' 'if false {'

tested ./coordinator/coordserver TestCoordinatorBusy "counting a pending message as a heartbeat" coordinator/coordserver/heartbeat.go 'if x.messagePending.Load() {' 'if false {'
tested ./node/raftgroup TestShrinks "the step-down of a removed leader" node/raftgroup/group.go 'StepDownOnRemoval: true' 'StepDownOnRemoval: false'
tested ./node/raftgroup TestRemoveKeepsMajority "the quorum check before a member is removed" node/raftgroup/members.go 'case c.hasQuorumLocked(stay, since):' 'case true:'
tested ./node/raftgroup TestGrowsFromOne "the learner phase of a new member" node/raftgroup/members.go 'ConfChangeAddLearnerNode' 'ConfChangeAddNode'
tested ./node/raftgroup TestFirstEntry "the wait of a new group for its members" node/raftgroup/leader.go 'for c.forming() {' 'for false {'
tested ./node/raftgroup TestOldJobsAfterRestart "the snapshot of jobs that predate the group" node/raftgroup/log.go 'return first == 1' 'return first == 0'
tested ./node/raftgroup TestCutOffLeader "the term of a proposal" node/raftgroup/leader.go '!c.mu.leads || c.mu.term != term' '!c.mu.leads'
tested ./node/raftgroup TestCutOffLeader "the early step-down of an isolated leader" node/raftgroup/group.go 'c.checkQuorumLocked()' ''
tested ./coordinator/coordserver TestCutOffLeaderPromisesNothing "the quorum before a response" coordinator/coordserver/leader.go 'if err != nil || s.lead.term != term' 'if s.lead.term != term'
tested ./coordinator/coordserver TestWatchersHearWhatIsAgreed "the quorum before an event is published" coordinator/coordserver/status.go 'visible = rec.committed' '_ = rec.committed'
tested ./coordinator TestStopOutlivesCoordinator "the stop request in the persisted state" coordinator/takeover.go ' b.stopReason,' ' "",'

transcript trainer-dies-between-pushes "the earliest round that is needed" coordinator/workers.go 'min(w.nextRound, f.Next)' 'f.Next'
transcript trainer-joins "the round boundary" coordinator/workers.go 'w.state = releasing' 'w.target = node; c.fence(w); return true'
transcript server-dies-during-move "the check of which server has the range" coordinator/move.go 'case m.members.find(v.to) == nil:' 'case false:'
transcript stop-while-recovering "the immediate stop" coordinator/checkpoint.go 'm.phase == Training || m.phase == Evaluating || b.atRest()' 'true'
transcript stop-while-training "the last checkpoint" coordinator/checkpoint.go 'if b.stopReason == "" && b.offReason == ""' 'if false'
transcript coordinator-comes-back "adopting the workers that nodes report" coordinator/adopt.go 't.workers.adopt(x.Node, h.Workers)' ''

exit $((unnoticed > 0))
