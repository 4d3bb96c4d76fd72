package ps

import (
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// This file implements feature admission and expiry for a range whose synchronous rounds update only the touched
// columns. A column is the width neighbouring parameters (keys) of one feature, and a contribution touches the columns
// that it lists. Each key has several floats (slots): its weight, and then the optimizer's accumulators. Slot-major
// values have slot 0 of all their keys first, then slot 1, and so on.

// AdmissionPolicy bounds the memory of a sparse range: it admits a column only when it is frequent enough,
// and expires columns that are no longer updated. The zero value keeps every column forever.
type AdmissionPolicy struct {
	// MinCount is the number of contributions that must touch a column before it is stored and updated.
	MinCount uint32
	// TTL is the number of rounds without a contribution after which a column is reset; 0 means never.
	TTL param.Round
}

// bounded reports whether the policy leaves out or expires any columns.
func (l AdmissionPolicy) bounded() bool { return l.MinCount > 1 || l.TTL > 0 }

// admissionTracker applies an AdmissionPolicy for sparseParameters, which passes it the result of each round before
// storing that, and lets it correct each read. A column is named by its offset in the range. What a pull returns
// depends only on the version, not on when expired columns are freed.
type admissionTracker struct {
	AdmissionPolicy
	width      int                                    // the number of parameters in a column
	initialize func(weights []float32, offset uint32) // sets the initial weights of the keys from an offset on
	version    param.Version                          // the range's current version

	// seen has two integers for each column that contributions have touched, admitted or not: their number, up to
	// MinCount, and the version that the last of them led to. A store holds floats, so these are kept as the bits of
	// floats.
	seen keyStore

	// These buffers hold the results of the last call that sets them.
	state   []float32 // what lookup has read from seen: all counts, and then all versions
	evicted []uint32  // the offsets of the expired columns
	places  []uint32  // the indexes of the admitted columns in the argument of admit
	offsets []uint32  // the offsets of the admitted columns
	values  []float32 // their slots
}

// newAdmissionTracker returns nil if the policy keeps all columns.
func newAdmissionTracker(spec Spec) *admissionTracker {
	if !spec.Admission.bounded() {
		return nil
	}
	return &admissionTracker{
		AdmissionPolicy: spec.Admission,
		width:           spec.Width,
		initialize:      spec.draw,
		// seen is a sparse store with two slots, which read as 0 for a column that was never touched.
		seen: newKeyStore(spec, 2, nil),
	}
}

// expired reports whether a column has expired at a version. last is the version of its last update, as
// stored in seen.
func (l *admissionTracker) expired(last float32, at param.Version) bool {
	return l.TTL > 0 && param.Round(math.Float32bits(last))+l.TTL <= param.Round(at)
}

// lookup returns the update counts and last versions of some columns.
func (l *admissionTracker) lookup(offsets []uint32) (counts, last []float32) {
	l.state = resize(l.state, 2*len(offsets))
	l.seen.read(l.state, offsets)
	return l.state[:len(offsets)], l.state[len(offsets):]
}

// resetExpired replaces the values of columns that have expired at a version by their initial values. dst has the
// values of the columns at offsets, slot-major, and its accumulators become 0.
func (l *admissionTracker) resetExpired(dst []float32, offsets []uint32, at param.Version) {
	if l.TTL == 0 {
		return
	}
	_, last := l.lookup(offsets)
	w := l.width
	m := len(offsets) * l.width
	for i, o := range offsets {
		if !l.expired(last[i], at) {
			continue
		}
		for s := 0; s < len(dst); s += m {
			clear(dst[s+i*w:][:w])
		}
		l.initialize(dst[i*w:(i+1)*w], o*uint32(w))
	}
}

// admit records that counts[i] contributions of a round have touched the column offsets[i]. fresh has the columns'
// updated values, slot-major. It returns the admitted columns with their values, which the caller stores, and the
// columns that have expired and are not admitted again, which it drops. The results are valid until the next call.
func (l *admissionTracker) admit(offsets, counts []uint32, fresh []float32) (
	admitted []uint32, values []float32, forgotten []uint32) {
	seen, last := l.lookup(offsets)
	m := len(offsets)
	w := l.width
	l.places = l.places[:0]
	l.offsets = l.offsets[:0]
	l.values = l.values[:0]
	l.evicted = l.evicted[:0]
	for i, o := range offsets {
		n := uint64(math.Float32bits(seen[i]))
		expired := l.expired(last[i], l.version)
		if expired {
			n = 0
		}
		n = min(n+uint64(counts[i]), uint64(max(1, l.MinCount)))
		seen[i] = math.Float32frombits(uint32(n))
		last[i] = math.Float32frombits(uint32(l.version + 1))
		switch {
		case n >= uint64(l.MinCount):
			l.places = append(l.places, uint32(i))
			l.offsets = append(l.offsets, o)
		case expired:
			l.evicted = append(l.evicted, o)
		}
	}
	l.seen.write(offsets, l.state)
	if len(l.places) == m {
		return offsets, fresh, nil
	}
	for s := 0; s < len(fresh); s += m * w {
		for _, i := range l.places {
			l.values = append(l.values, fresh[s+int(i)*w:][:w]...)
		}
	}
	return l.offsets, l.values, l.evicted
}

// minSweepRounds is the least number of rounds between two sweeps for expired columns. A sweep looks at all columns, so
// a longer interval saves time, and a shorter one memory. It does not affect the model.
const minSweepRounds = 64

// advance moves to the next version, and periodically frees the expired columns, in seen and in the range's store,
// rows. A column that has expired reads as reset whether or not it was freed. A quarter of the TTL is added to the
// interval, so that sweeps are rare where columns live long.
func (l *admissionTracker) advance(rows rowStore) {
	if l.TTL > 0 && (param.Round(l.version)+1)%(minSweepRounds+l.TTL/4) == 0 {
		// A flatStore has no memory to free. It keeps the old values, which resetExpired hides.
		if listed, ok := rows.(listedRows); ok {
			listed.eachColumn(func(offsets []uint32) { rows.drop(l.expiredColumns(offsets)) })
		}
		l.seen.eachColumn(func(offsets []uint32) { l.seen.drop(l.expiredColumns(offsets)) })
	}
	l.version++
}

// expiredColumns returns those of the columns that have expired.
func (l *admissionTracker) expiredColumns(offsets []uint32) []uint32 {
	_, last := l.lookup(offsets)
	l.evicted = l.evicted[:0]
	for i, o := range offsets {
		if l.expired(last[i], l.version) {
			l.evicted = append(l.evicted, o)
		}
	}
	return l.evicted
}

// saveSeen stores the offsets, counts and versions of the tracked columns in a snapshot.
func saveSeen(s *Snapshot, seen keyStore) {
	x := Snapshot{}
	seen.save(&x)
	counters := buffer.View[uint32](x.State) // stores keep them as the bits of floats
	s.Seen = append(append(s.Seen[:0], x.Offsets...), counters...)
}

// load restores the tracker from a valid snapshot.
func (l *admissionTracker) load(s *Snapshot) {
	n := len(s.Seen) / 3 // the offsets, the counts and the versions
	l.seen.write(s.Seen[:n], slices.Clone(buffer.View[float32](s.Seen[n:])))
	l.version = s.Version
}

// frozenAdmission is a view of a range's values and admission state at one version, from which a checkpoint is written
// while rounds continue.
type frozenAdmission struct {
	frozenRows          // the view of the parameters
	seen       keyStore // a frozen copy of admissionTracker.seen
}

func (f frozenAdmission) save(s *Snapshot) {
	f.frozenRows.save(s)
	saveSeen(s, f.seen)
}
