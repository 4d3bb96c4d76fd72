package ps

import "parley/internal/linalg"

// locate is locatePortably, with prefetch instructions.
func (t *pagedStore) locate(rows []*float32, offsets []uint32, writable bool) {
	if len(offsets) == 0 || linalg.Kernels() == "portable" {
		t.locatePortably(rows, offsets, writable)
		return
	}
	var last, check uint32
	for _, o := range offsets { // the kernel checks no bounds
		last = max(last, o)
	}
	_, _ = t.pages[last>>pageBits], rows[len(offsets)-1]
	if writable {
		check = ^check
	}
	locateAMD64(&rows[0], &t.pages[0].words[0], &offsets[0], len(offsets), 4*t.slots, t.noRow(), t.generation, check)
}
