package scratch

import (
	"sync"
	"time"

	"parley/internal/storage/diskspace"
)

const (
	// unmapDelay is how long memory stays mapped after its Region was collected. That covers a slice that is still being
	// read after the last use of its owner, such as the result of a final lookup.
	unmapDelay = time.Minute
	// hurriedDelay takes its place when the disk is full.
	hurriedDelay = 10 * time.Second
)

// expiring has the mapped arrays whose Regions have been collected, and whose files still take space.
var expiring struct {
	sync.Mutex
	arrays map[*expiringArray]bool
}

type expiringArray struct {
	memory []byte
	since  time.Time
}

// expire calls release for some mapped memory after unmapDelay.
func expire(memory []byte, release func()) {
	a := &expiringArray{memory: memory, since: time.Now()}
	expiring.Lock()
	defer expiring.Unlock()
	if expiring.arrays == nil {
		expiring.arrays = map[*expiringArray]bool{}
	}
	expiring.arrays[a] = true
	unneededBytes.Add(int64(len(memory)))
	diskspace.Expiring.Add(int64(len(memory)))
	time.AfterFunc(unmapDelay, func() {
		expiring.Lock()
		defer expiring.Unlock()
		a.forgetLocked()
		release()
		unneededBytes.Add(-int64(len(memory)))
	})
}

func (a *expiringArray) forgetLocked() {
	if expiring.arrays[a] {
		delete(expiring.arrays, a)
		diskspace.Expiring.Add(-int64(len(a.memory)))
	}
}

// FreeUnneeded frees the space of collected arrays early, for an output that waits for it. Their addresses stay reserved,
// so that a late read faults instead of finding other data.
func FreeUnneeded() { freeCollectedBefore(time.Now().Add(-hurriedDelay)) }

func freeCollectedBefore(limit time.Time) {
	expiring.Lock()
	defer expiring.Unlock()
	for a := range expiring.arrays {
		if a.since.Before(limit) && detachFile(a.memory) == nil {
			a.forgetLocked()
		}
	}
}
