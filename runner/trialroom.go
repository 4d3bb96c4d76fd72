package runner

import (
	"cmp"
	"math"
	"runtime"
	"slices"

	"parley/internal/job"
	"parley/internal/process/memory"
	"parley/node"
	parleyv1 "parley/proto/parley/v1"
	"parley/runner/tune"
)

// trialRoom knows how many trials fit into a cluster at one time. This process counts as a cluster of one trainer.
type trialRoom struct {
	trainers, servers int
	cores             int   // of the trainer that has the fewest
	memory            int64 // of the trainer that has the least

	need    int64 // the estimated memory of the largest trial so far; 0 until one has shown its size
	large   bool  // a trial has been too large to share a node
	untimed bool  // no trial has ended yet, so they may be large
	alone   bool  // each trial gets the whole cluster
}

// Trials share a node only while they are small. A large one keeps all its cores busy, and several might not fit into
// its memory.
const (
	smallTrialSeconds = 10
	smallTrialRows    = 1_000_000
	memoryPerTrial    = 2 << 30
	mostTrialsPerNode = 4 // a coordinator queues further jobs by default
)

// useProcess makes the room that of nodes within this process.
func (r *trialRoom) useProcess() {
	r.trainers, r.cores, r.memory = 1, runtime.GOMAXPROCS(0), cmp.Or(memory.Limit(), math.MaxInt64)
}

// useMembers makes the room that of a cluster.
func (r *trialRoom) useMembers(members []*parleyv1.MemberStatus) {
	r.trainers, r.servers, r.cores, r.memory = 0, 0, math.MaxInt, math.MaxInt64
	for _, m := range members {
		if len(m.GetUnreachable()) > 0 {
			continue
		}
		if slices.Contains(m.GetRoles(), node.Server) {
			r.servers++
		}
		if slices.Contains(m.GetRoles(), node.Trainer) {
			r.trainers++
			r.cores = min(r.cores, int(m.GetResources().GetCores()))
			r.memory = min(r.memory, cmp.Or(m.GetMemoryLimit(), math.MaxInt64))
		}
	}
}

// trialSize is the size of a trial's data. features is their number in a row, or 0 for sparse rows.
type trialSize struct{ rows, features, columns int64 }

// bytes estimates the memory of a trial, which can be rough. Rows that do not fit are kept on disk, and a trial whose
// parameters do not fit is repeated on the whole cluster.
func (s trialSize) bytes() int64 {
	const leastRowBytes, featureBytes, columnBytes = 1024, 8, 64
	return 1 + s.rows*max(leastRowBytes, s.features*featureBytes) + s.columns*columnBytes
}

// learn notes the size of a trial that has succeeded.
func (r *trialRoom) learn(f *tune.FoldRun, features int64) {
	rows := f.Report.Rows
	r.need, r.untimed = max(r.need, trialSize{rows, features, f.Report.Columns}.bytes()), false
	r.large = r.large || f.Seconds > smallTrialSeconds || rows > smallTrialRows
	r.alone = r.alone || isStaged(f.Job)
}

// isStaged reports whether a job stages a database or a command. Several such jobs would do that in one place.
func isStaged(j *job.Job) bool { return checkRereadable(j.Data.Train.Path) != nil }

// learnEarly notes the size of the first trial while it runs on all nodes, if that leaves room for another trial on each.
// Its rounds are then mostly waits, during which the others can use the processors.
func (r *trialRoom) learnEarly(t *trial) {
	if size := t.size(); r.need == 0 && r.trainers > 1 && size.rows > 0 && 2*size.bytes() <= r.memory && !isStaged(t.job) {
		r.need, r.untimed, t.thin = size.bytes(), true, true
	}
}

// leastTrainers returns how many trainers a trial needs for its memory.
func (r *trialRoom) leastTrainers() int {
	if r.alone || r.need == 0 || r.trainers == 0 {
		return max(1, r.trainers)
	}
	return int(min(int64(r.trainers), (r.need-1)/r.memory+1))
}

// places returns how many trials may run at one time.
func (r *trialRoom) places() int {
	if r.alone || r.need == 0 || r.trainers == 0 {
		return 1
	} else if r.large || r.untimed || r.leastTrainers() > 1 {
		return r.trainers / r.leastTrainers()
	}
	return r.trainers * max(1, min(mostTrialsPerNode, r.cores, int(min(math.MaxInt32, r.memory/memoryPerTrial))))
}

// limits returns run.max_servers and run.max_trainers of a job that gets some of the trainers, and the same share of
// the servers. Lower limits of the job itself stay.
func (r *trialRoom) limits(t *trial, trainers int) (maxServers, maxTrainers int) {
	own := &t.job.Run
	servers := max(1, own.Replicas, r.servers*trainers/r.trainers)
	return min(servers, cmp.Or(own.MaxServers, servers)), min(trainers, cmp.Or(own.MaxTrainers, trainers))
}
