package ps

import (
	"encoding/binary"
	"math"

	"parley/internal/checksum"
)

// digestColumns is how many columns Digest reads at a time.
const digestColumns = 1 << 10

// Digest returns a checksum of the range's counters and of the state of some columns, or of all columns if
// none are given. A range and its replica have the same digest after the same updates.
func (r *Range) Digest(offsets []uint32) uint32 {
	var d runningChecksum
	d.words(uint64(r.version), uint64(r.applied), uint64(r.total.Rows), math.Float64bits(r.total.Loss))
	state := stateOf(r.parameters)
	if _, sparse := state.(SparseState); state != nil && !sparse { // it need not be stored by column
		d.floats(r.Snapshot().State)
		return d.sum
	}
	n, all := len(offsets), len(offsets) == 0 // messages have no empty lists
	if all {
		if n = r.spec.Columns(); r.spec.Wide { // of which nearly all are empty
			offsets = r.Stored()
			n, all = len(offsets), false
		}
	}
	some, values := make([]uint32, 0, min(n, digestColumns)), []float32(nil)
	for at := 0; at < n; at += len(some) {
		some = some[:0]
		for i := at; i < min(n, at+digestColumns); i++ {
			if all {
				some = append(some, uint32(i))
			} else {
				some = append(some, offsets[i])
			}
		}
		values = resize(values, len(some)*r.spec.Width*r.spec.Slots())
		r.parameters.read(values, some)
		d.floats(values)
	}
	return d.sum
}

// runningChecksum accumulates a checksum over words and floats.
type runningChecksum struct {
	sum uint32
	buf []byte
}

func (d *runningChecksum) words(words ...uint64) {
	d.buf = d.buf[:0]
	for _, w := range words {
		d.buf = binary.LittleEndian.AppendUint64(d.buf, w)
	}
	d.sum = checksum.Update(d.sum, d.buf)
}

func (d *runningChecksum) floats(values []float32) {
	d.buf = d.buf[:0]
	for _, v := range values {
		d.buf = binary.LittleEndian.AppendUint32(d.buf, math.Float32bits(v))
	}
	d.sum = checksum.Update(d.sum, d.buf)
}

// Applied returns how often the range was changed.
func (r *Range) Applied() int64 { return r.applied }
