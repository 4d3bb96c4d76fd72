package ps

import (
	"hash/crc32"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
)

// This file lets package psserver check that a replica has not diverged from its range. It computes the Digest of both
// after the same number of updates, and compares them.
//
// A column is the Width neighbouring parameters of one feature, each with Slots() floats, and its offset is its index
// in the range.

// digestColumns is how many columns Digest reads at a time, which bounds its buffer. The slots of each such batch
// enter the checksum one after the other, so a range and its replica must use the same value.
const digestColumns = 1 << 10

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Digest returns a checksum of the range's counters and of the state of some columns, or of all columns if
// none are given. A range and its replica have the same digest after the same updates.
func (r *Range) Digest(offsets []uint32) uint32 {
	// total has the rows and the loss of all contributions that were applied.
	counters := []uint64{uint64(r.version), uint64(r.applied), uint64(r.total.Rows), math.Float64bits(r.total.Loss)}
	sum := crc32.Checksum(buffer.View[byte](counters), castagnoli)
	// Only a full-batch method has a state. It is a growingState if it allocates memory as it meets columns.
	state := stateOf(r.parameters)
	if _, sparse := state.(growingState); state != nil && !sparse {
		// A dense full-batch state need not be stored by column, so the checksum covers all of it.
		return crc32.Update(sum, castagnoli, bytesOf(r.Snapshot().State))
	}
	var values []float32
	add := func(columns []uint32) {
		values = resize(values, len(columns)*r.spec.Width*r.spec.Slots())
		r.parameters.read(values, columns)
		sum = crc32.Update(sum, castagnoli, bytesOf(values))
	}
	// An empty list means all columns, since messages cannot tell it from none. A Wide range has too many possible
	// columns to visit, so there it means those that are stored.
	if len(offsets) == 0 && !r.spec.Wide {
		columns := make([]uint32, digestColumns)
		for lo := 0; lo < r.spec.Columns(); lo += digestColumns {
			add(buffer.Consecutive(columns, lo, min(lo+digestColumns, r.spec.Columns())))
		}
		return sum
	}
	if len(offsets) == 0 {
		offsets = r.Stored()
	}
	for some := range slices.Chunk(offsets, digestColumns) {
		add(some)
	}
	return sum
}

// Applied returns the number of updates of the parameters: one for each round if rounds are synchronous, and otherwise
// one for each contribution.
func (r *Range) Applied() int64 { return r.applied }
