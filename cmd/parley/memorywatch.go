package main

import (
	"time"

	"parley/node"
	"parley/node/exit"
)

// exitBeforeKill ends the process with an error just before the system would kill it for its memory, which says nothing.
// Trainers and servers fail their jobs well before that, so this is for the rest: the draft, the choice and the
// coordinator. It does not unwind, since the work would go on allocating meanwhile. Outputs are safe from any sudden end.
func exitBeforeKill() {
	if err := awaitFullMemory(node.FatalMemoryLimit); err != nil {
		exitWith(err)
	}
}

// awaitFullMemory returns an error once the memory is nearly at its limit, and nil if there is no limit. It collects no
// garbage first: the runtime does so from nine tenths of the limit on (see garbage.Tune), and there is no time left.
func awaitFullMemory(measure func() (used, limit int64)) error {
	const (
		marginShare, mostMargin = 25, 200e6 // less than half of what trainers and servers keep free
		fillRate                = 4e9       // bytes per second, more than a process can usually write
	)
	for {
		used, limit := measure()
		margin := min(limit/marginShare, mostMargin)
		switch room := limit - margin - used; {
		case limit == 0:
			return nil
		case room > 0:
			time.Sleep(time.Millisecond + time.Duration(min(room, fillRate))*time.Second/fillRate)
		default:
			return exit.Failuref("out of memory: this process uses %d of the %d MB that it may have: give it more, "+
				"or train on fewer columns, of which each takes up to 0.1 MB", used/1e6, limit/1e6)
		}
	}
}
