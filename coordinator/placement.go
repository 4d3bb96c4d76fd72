package coordinator

// This file chooses the nodes that a job uses in each role, within its NodeLimits, and fails a job that lacks a role
// for too long. Other methods of Placement are in reservation.go (which nodes it prefers), gather.go (one node for a
// small job), holdings.go (queries), move.go and replicas.go.
//
// Placement.bounds caps the number of servers and of trainers, where 0 means all nodes. Under a cap, the job reserves
// the nodes that it prefers, and serverRank and trainerRank order the candidates, with the best one lowest. A rank
// is the number of workers and units, or of ranges, that other jobs have on the node. Far larger amounts are added for
// each other job that has reserved it, if it is not ready for the role, and if it is a poor choice as the one trainer
// of a job that runs on a single node. A trainer that this job has reserved ranks first, in both roles.
//
// A node must get ready for its role. A trainer is unasked, then asked to open the data, and then prepared, or excluded
// if it cannot read the data. A server is probed for access to the checkpoint location, and passes with storageVisible.
// A draining node is about to leave.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/internal/param"
)

// Placement decides which members may work for a job, and tells the driver what is on each of them.
type Placement struct {
	*jobContext
	// ranges are placed on servers, moved and replicated.
	ranges *rangeSet
	// workers are placed on trainers.
	workers *workerSet
	// units are the pieces of work on the data outside of rounds, which count towards the load of the trainers.
	units *workUnitSet
	// checkpoints say whether a server needs access to their location, and whether one is pending.
	checkpoints *checkpointer
	// scan says which trainer lists the data.
	scan *dataScan

	// speeds measures the trainers during a full-batch method.
	speeds speedMeter
	// idleReported says that the event about trainers without workers has been logged.
	idleReported bool
	// gatherReported says that the event about training on one node has been logged.
	gatherReported bool
	// bounds limits the number of nodes in each role.
	bounds NodeLimits
	// reserved has the nodes that the job has chosen within these limits.
	reserved reservation
	// trainerless is since when the job has lacked a trainer, and zero if it does not.
	trainerless time.Time
	// serverless is the same for a server.
	serverless time.Time
}

// Placement returns the placement of the job.
func (m *Machine) Placement() *Placement { return m.placement }

// pick returns the trainer for a single piece of work. It places the piece like a worker, given each node's capacity
// and the work that other jobs have on it.
func (p *Placement) pick(trainers []param.NodeID) param.NodeID {
	by := placer{job: p.id, others: p.otherWorkers, capacity: p.members.capacityOf}
	return by.place(trainers, make([]param.NodeID, 1))[0]
}

// placeWorkers spreads the workers over the trainers. It does nothing while there is no trainer or a range is moving;
// checkTrainers and checkMove put a timeout on those waits.
func (p *Placement) placeWorkers() {
	if trainers := p.trainers(); len(trainers) > 0 && p.ranges.moving == nil {
		p.workers.place(trainers)
		p.reportIdle(trainers)
	}
}

// reportIdle logs once if some trainers have no workers, and why.
func (p *Placement) reportIdle(trainers []param.NodeID) {
	// A worker's home is the trainer that has it, or to which it is on its way.
	held := countByNode(p.workers.homes())
	idle := len(slices.DeleteFunc(slices.Clone(trainers), func(node param.NodeID) bool { return held[node] > 0 }))
	// A trial, one of the training runs of a search for hyperparameters, logs nothing.
	if p.idleReported || idle == 0 || p.inTrial() {
		return
	}
	p.idleReported = true
	why := "they are so slow that the others would wait for them"
	if workers := len(p.workers.all); workers < len(trainers) && p.job.Method().FullBatch() {
		why = fmt.Sprintf("run.workers is %d", workers)
	} else if workers < len(trainers) {
		why = fmt.Sprintf("run.workers is %d, and does not follow the cluster, since the model of a mini-batch "+
			"method depends on it", workers)
	}
	p.logf("balance", "", "%d of %d trainers have no work in the rounds: %s", idle, len(trainers), why)
}

// measureSpeeds measures the trainers' speeds during a full-batch method, so that slow trainers get fewer workers.
// target is the job's last round.
func (p *Placement) measureSpeeds(target param.Round) {
	if p.job.Method().FullBatch() {
		p.speeds.jobContext = p.jobContext
		p.speeds.workers = p.workers
		p.speeds.measure(p.trainers(), target)
	}
}

// serverPool returns the nodes that may hold ranges. A server must have access to the checkpoint location, unless
// offReason says why the job has no checkpoints.
func (p *Placement) serverPool() []param.NodeID {
	ready := func(x *member) bool {
		return x.Server && !x.draining && (p.checkpoints.offReason != "" || x.storage == storageVisible)
	}
	// limitWhileWaiting lowers the cap by the reserved nodes that are not ready yet, so that no other takes their
	// place.
	limit := p.limitWhileWaiting(p.bounds.Servers, p.reserved.servers, ready)
	return limitNodes(limit, p.members.filter(ready), countByNode(p.ranges.servers), p.serverRank)
}

// servers returns the number of servers that the job may use, before their access to checkpoints is known, and about
// how many cores they have in all.
func (p *Placement) servers() (n, cores int) {
	all := p.members.filter(func(x *member) bool { return x.Server && !x.draining })
	sum := 0.0
	n = min(len(all), cmp.Or(p.bounds.Servers, len(all)))
	for _, node := range all[:n] {
		sum += p.members.capacityOf(node).cores
	}
	return n, int(sum)
}

// trainers returns the nodes that can host workers now. Draining nodes are left out, unless all trainers are draining:
// then they keep working until the pending checkpoint is written.
func (p *Placement) trainers() []param.NodeID {
	ready := func(x *member) bool { return x.trainer == prepared && !x.draining }
	nodes := p.members.filter(ready)
	if len(nodes) == 0 && p.checkpoints.pending() {
		nodes = p.members.filter(func(x *member) bool { return x.trainer == prepared })
	}
	limit := p.limitWhileWaiting(p.bounds.Trainers, p.reserved.trainers, ready)
	return limitNodes(limit, nodes, p.loads(), p.trainerRank)
}

// readers returns the trainers that scan and fit. They need not be prepared. Under a cap it prefers those with the most
// workers and units of this job (loads).
func (p *Placement) readers() []param.NodeID {
	return limitNodes(p.bounds.Trainers, p.members.filter(isTrainer), p.loads(), p.trainerRank)
}

// TrainerAddresses returns the addresses of the trainers that may be asked for rows.
func (p *Placement) TrainerAddresses() []string { return p.members.addressesOf(p.readers()) }

// lacksServers reports whether the ranges are to have replicas, and there is no second server for them.
func (p *Placement) lacksServers() bool { return p.job.Run.Replicas > 1 && len(p.serverPool()) < 2 }

// checkTrainers fails a job that has had no usable trainer for too long. An endless job, which is a stream that runs
// until it is stopped, waits for as long as there is no trainer at all.
func (p *Placement) checkTrainers() {
	needed := p.phase == Fitting || p.phase == Scoring || p.phase == Preparing || p.phase == Training ||
		p.phase == Evaluating
	// couldTrain holds for a trainer that is not excluded, and isTrainer for every node with that role.
	able := couldTrain
	if p.phase == Fitting { // fitting does not need a trainer that has opened the data for training
		able = isTrainer
	}
	waited := heldFor(&p.trainerless, needed && !p.members.any(able), p.now)
	if waited > p.limits.Trainer && (!p.isEndless() || p.members.any(isTrainer)) {
		// The servers still have the parameters, so a last checkpoint is written. The hints name the nodes that would
		// do, had they a GPU or were they reachable.
		p.checkpoints.failAfterCheckpoint(fmt.Errorf("no trainer has been available for %v%s%s",
			p.limits.Trainer, p.gpuHint(), p.unreachableHint()))
	}
}

// checkServers fails a job that has had no usable server for too long. An endless job waits for as long as there is no
// server at all.
func (p *Placement) checkServers() {
	// Once the servers have been told to create the ranges, the loss of one is a matter for recovery.
	needed := p.data.plan != nil && !p.ranges.createSent && len(p.serverPool()) == 0
	needed = needed && (!p.isEndless() || p.members.any(isServer))
	waited := heldFor(&p.serverless, needed, p.now)
	// Despite its name, limits.Trainer is the timeout for both roles.
	if waited > p.limits.Trainer {
		p.fail(fmt.Errorf("no parameter server has been available for %v%s", p.limits.Trainer, p.unreachableHint()))
	}
}

// heldFor returns how long a condition has held that is checked again and again. lasts says whether it holds now. The
// start is kept in began, which is zero while the condition does not hold.
func heldFor(began *time.Time, lasts bool, now time.Time) time.Duration {
	switch {
	case !lasts:
		*began = time.Time{}
		return 0
	case began.IsZero():
		*began = now
	}
	return now.Sub(*began)
}

// limitNodes returns at most bound of the nodes, in their order; 0 means all. It prefers those that hold the most work,
// so that little moves, then those of the lowest rank, then the first by name.
func limitNodes(bound int, nodes []param.NodeID, held map[param.NodeID]int,
	rank func(param.NodeID) int) []param.NodeID {
	if bound == 0 || len(nodes) <= bound {
		return nodes
	}
	kept := slices.DeleteFunc(slices.Clone(nodes), func(n param.NodeID) bool { return held[n] == 0 })
	if len(kept) == bound {
		return kept
	}
	if len(kept) < bound {
		kept = slices.Clone(nodes)
	}
	ranks := make(map[param.NodeID]int, len(kept))
	for _, n := range kept {
		ranks[n] = rank(n)
	}
	slices.SortFunc(kept, func(a, b param.NodeID) int {
		return cmp.Or(cmp.Compare(held[b], held[a]), cmp.Compare(ranks[a], ranks[b]), cmp.Compare(a, b))
	})
	stays := countByNode(kept[:bound])
	return slices.DeleteFunc(nodes, func(n param.NodeID) bool { return stays[n] == 0 })
}

// selectNodes returns the nodes to probe or prepare next. fresh matches the nodes that have not been asked yet, and
// engaged those that have. If bound is positive, it returns the reserved ones, and only enough others to have that
// many engaged, plus one hot spare after the phase Preparing. It prefers the nodes of the lowest rank. The spare gets
// no work, but is ready to replace a node that fails.
func (p *Placement) selectNodes(bound int, reserved []param.NodeID, fresh, engaged func(*member) bool,
	rank func(param.NodeID) int) (list []*member) {
	missing := bound
	if p.phase != Preparing {
		missing++
	}
	var others []*member
	for _, x := range p.members {
		switch {
		case x.draining:
		case engaged(x):
			missing--
		case fresh(x) && (bound == 0 || slices.Contains(reserved, x.Node)):
			list = append(list, x)
			missing--
		case fresh(x):
			others = append(others, x)
		}
	}
	if missing <= 0 {
		return list
	}
	load := make(map[*member]int, len(others))
	for _, x := range others {
		load[x] = rank(x.Node)
	}
	// rendezvousWeight is a hash of the job and the node, so different jobs break ties differently.
	slices.SortFunc(others, func(a, b *member) int {
		return cmp.Or(cmp.Compare(load[a], load[b]),
			cmp.Compare(rendezvousWeight(p.id, a.Node), rendezvousWeight(p.id, b.Node)), cmp.Compare(a.Node, b.Node))
	})
	return append(list, others[:min(missing, len(others))]...)
}

// probedForStorage reports whether a node was sent an order Probe, and has not failed it.
func probedForStorage(x *member) bool {
	return x.storage == storageProbing || x.storage == storageVisible
}

// askedToPrepare reports whether a node was sent an order Prepare, and has not failed it.
func askedToPrepare(x *member) bool { return x.trainer == asked || x.trainer == prepared }

// wantedServers returns the servers to probe.
func (p *Placement) wantedServers() []*member {
	fresh := func(x *member) bool { return x.Server && x.storage == storageUnknown }
	return p.selectNodes(p.bounds.Servers, p.reserved.servers, fresh, probedForStorage, p.serverRank)
}

// wantedTrainers returns the trainers to prepare.
func (p *Placement) wantedTrainers() []*member {
	fresh := func(x *member) bool { return x.Trainer && x.trainer == unasked }
	return p.selectNodes(p.bounds.Trainers, p.reserved.trainers, fresh, askedToPrepare, p.trainerRank)
}
