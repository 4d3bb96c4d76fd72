package sim

import (
	"slices"

	"parley/ps"
)

// heldPart is a part of a checkpoint on the disks of servers, which are lost with them. It stands for upload.Checkpoints.
type heldPart struct {
	part    *ps.Snapshot
	holders []*serverNode
}

func (h *heldPart) alive() []*serverNode {
	return slices.DeleteFunc(slices.Clone(h.holders), func(s *serverNode) bool { return !s.alive })
}

// hold puts a new part on its server and on another one, if the job has no shared storage.
func (w *World) hold(part *ps.Snapshot, by *serverNode) {
	if w.config.Job.Uploads.Checkpoints != "" {
		h := &heldPart{part, []*serverNode{by}}
		w.storage.held = append(w.storage.held, h)
		w.addHolder(h)
	}
}

// repair gives all parts their second holder again.
func (w *World) repair() {
	for _, h := range w.storage.held {
		w.addHolder(h)
	}
}

func (w *World) addHolder(h *heldPart) {
	if left := h.alive(); len(left) == 1 {
		other := pick(w, w.hosts, w.servers, func(s *serverNode) bool { return s.alive && s != left[0] })
		if other != nil {
			h.holders = append(left, other)
		}
	}
}

// isLost reports whether all holders of a part are gone.
func (w *World) isLost(part *ps.Snapshot) bool {
	for _, h := range w.storage.held {
		if h.part == part && len(h.alive()) == 0 {
			w.Faults.LostParts++
			return true
		} else if h.part == part && len(h.alive()) < len(h.holders) {
			w.Faults.LostHolders++
		}
	}
	return false
}
