package ps

import (
	"encoding/binary"
	"math"
	"slices"

	"parley/internal/storage/checksum"
)

// digestColumns is how many columns Digest reads at a time.
const digestColumns = 1 << 10

// Digest returns a checksum of the range's counters and of the state of some columns, or of all columns if
// none are given. A range and its replica have the same digest after the same updates.
func (r *Range) Digest(offsets []uint32) uint32 {
	var d runningChecksum
	d.words(uint64(r.version), uint64(r.applied), uint64(r.total.Rows), math.Float64bits(r.total.Loss))
	state := stateOf(r.parameters)
	if _, sparse := state.(growingState); state != nil && !sparse { // it need not be stored by column
		d.floats(r.Snapshot().State)
		return d.sum
	}
	var values []float32
	add := func(columns []uint32) {
		values = resize(values, len(columns)*r.spec.Width*r.spec.Slots())
		r.parameters.read(values, columns)
		d.floats(values)
	}
	if len(offsets) == 0 && !r.spec.Wide { // messages cannot tell an empty list from none
		buffer := make([]uint32, digestColumns)
		for lo := 0; lo < r.spec.Columns(); lo += digestColumns {
			add(sequence(buffer, lo, min(lo+digestColumns, r.spec.Columns())))
		}
		return d.sum
	}
	if len(offsets) == 0 {
		offsets = r.Stored()
	}
	for some := range slices.Chunk(offsets, digestColumns) {
		add(some)
	}
	return d.sum
}

// runningChecksum accumulates a checksum over little-endian words and floats.
type runningChecksum struct{ sum uint32 }

func (d *runningChecksum) words(words ...uint64) {
	for _, w := range words {
		d.sum = checksum.Update(d.sum, binary.LittleEndian.AppendUint64(nil, w))
	}
}

func (d *runningChecksum) floats(values []float32) { d.sum = checksum.Update(d.sum, bytesOf(values)) }

// Applied returns how often the range was changed.
func (r *Range) Applied() int64 { return r.applied }
