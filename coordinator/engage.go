package coordinator

import (
	"cmp"
	"slices"

	"parley/internal/param"
)

// wanted returns the nodes that the job asks next whether they can work for it: trainers open the data, and servers
// look whether they see the location of checkpoints. A job that is bound to some nodes asks no more than those. When it
// trains it asks one more, which can step in at once when another is lost. Of the fresh nodes, which it has not asked,
// it takes those first that have the least of other jobs.
func (m *Machine) wanted(bound int, fresh, engaged func(*member) bool, others func(param.NodeID) int) (list []*member) {
	missing := bound
	if m.phase != Preparing {
		missing++
	}
	for _, x := range m.members {
		if !x.draining && engaged(x) {
			missing--
		}
	}
	if bound > 0 && missing <= 0 {
		return nil
	}
	for _, x := range m.members {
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
		return cmp.Or(cmp.Compare(load[a], load[b]), cmp.Compare(weight(m.id, a.Node), weight(m.id, b.Node)), cmp.Compare(a.Node, b.Node))
	})
	return list[:missing]
}

// The nodes that have been asked, and have not refused.
func sighted(x *member) bool { return x.sight == proving || x.sight == sees }
func opening(x *member) bool { return x.trainer == asked || x.trainer == prepared }

// wantedServers are those that are to look for the location of checkpoints.
func (m *Machine) wantedServers() []*member {
	return m.wanted(m.bounds.Servers, func(x *member) bool { return x.Server && x.sight == unproven }, sighted, m.otherRanges)
}

// wantedTrainers are those that are to open the data.
func (m *Machine) wantedTrainers() []*member {
	return m.wanted(m.bounds.Trainers, func(x *member) bool { return x.Trainer && x.trainer == unasked }, opening, m.otherWorkers)
}
