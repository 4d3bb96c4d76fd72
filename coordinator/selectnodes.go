package coordinator

import (
	"cmp"
	"slices"

	"parley/internal/param"
)

// selectNodes returns the nodes that the job asks next whether they can work for it: trainers open the data, and servers
// look whether they see the location of checkpoints. A job that is bound to some nodes asks no more than those. When it
// trains it asks one more, which can step in at once when another is lost. Of the fresh nodes, which it has not asked,
// it takes those first that have the least of other jobs.
func (p *Placement) selectNodes(bound int, fresh, engaged func(*member) bool, others func(param.NodeID) int) (list []*member) {
	missing := bound
	if p.phase != Preparing {
		missing++
	}
	for _, x := range p.members {
		if !x.draining && engaged(x) {
			missing--
		}
	}
	if bound > 0 && missing <= 0 {
		return nil
	}
	for _, x := range p.members {
		if !x.draining && fresh(x) {
			list = append(list, x)
		}
	}
	if bound == 0 || len(list) <= missing {
		return list
	}
	load := make(map[*member]int, len(list))
	for _, x := range list {
		load[x] = others(x.Node)
	}
	slices.SortFunc(list, func(a, b *member) int {
		return cmp.Or(cmp.Compare(load[a], load[b]), cmp.Compare(rendezvousWeight(p.id, a.Node), rendezvousWeight(p.id, b.Node)), cmp.Compare(a.Node, b.Node))
	})
	return list[:missing]
}

// The nodes that have been asked, and have not rejected.
func probedForStorage(x *member) bool {
	return x.storage == storageProbing || x.storage == storageVisible
}
func askedToPrepare(x *member) bool { return x.trainer == asked || x.trainer == prepared }

// wantedServers are those that are to look for the location of checkpoints.
func (p *Placement) wantedServers() []*member {
	return p.selectNodes(p.bounds.Servers, func(x *member) bool { return x.Server && x.storage == storageUnknown }, probedForStorage, p.otherRanges)
}

// wantedTrainers are those that are to open the data.
func (p *Placement) wantedTrainers() []*member {
	return p.selectNodes(p.bounds.Trainers, func(x *member) bool { return x.Trainer && x.trainer == unasked }, askedToPrepare, p.otherWorkers)
}
