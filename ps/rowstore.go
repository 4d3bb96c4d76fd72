package ps

// rowStore is a writable parameter store that knows nothing of rounds. Parameters that were never written
// have their initial values.
type rowStore interface {
	parameterStore
	// write sets all slots of some columns.
	write(offsets []uint32, src []float32)
	// drop makes some columns what they were before they were written.
	drop(offsets []uint32)
	// size returns the number of floats and offsets that keep copies.
	size() int
}

// flatKeys is the span from which on memory for every key is not spent at once.
const flatKeys = 1 << 22

// flat reports whether a range of a lazy rule has memory for every key.
func (s Spec) flat() bool { return s.Span.Len() <= flatKeys && !s.Wide }

func newRowStore(spec Spec, slots int) rowStore {
	l := spec.layout()
	var draw func(weights []float32, offset uint32)
	if spec.Initial != nil {
		draw = spec.draw
	}
	switch {
	case spec.flat():
		return newInitializedStore(spec, slots)
	case l.width > 1:
		return newSlabStore(l, slots, draw, newKeyStore(spec, 1, nil))
	}
	return newKeyStore(spec, slots, draw)
}

// newInitializedStore returns flat rows with the initial weights.
func newInitializedStore(spec Spec, slots int) *flatStore {
	f := newFlatStore(spec.layout(), slots)
	f.draw = spec.draw
	f.draw(f.state[:f.n], 0)
	return f
}

// flatStore is a dense row store: all parameters of a span in one slot-major array.
type flatStore struct {
	columnLayout
	state []float32
	draw  func(weights []float32, offset uint32) // nil: columns begin at zero
}

func newFlatStore(l columnLayout, slots int) *flatStore {
	f := &flatStore{columnLayout: l, state: make([]float32, l.n*slots)}
	AdviseHugePages(f.state)
	return f
}

func (f *flatStore) read(dst []float32, offsets []uint32) { f.gather(dst, f.state, offsets) }

func (f *flatStore) write(offsets []uint32, src []float32) { f.scatter(f.state, offsets, src) }

func (f *flatStore) drop(offsets []uint32) {
	w := f.width
	for _, o := range offsets {
		at := int(o) * w
		for s := at; s < len(f.state); s += f.n {
			clear(f.state[s : s+w])
		}
		if f.draw != nil {
			f.draw(f.state[at:at+w], uint32(at))
		}
	}
}

func (f *flatStore) weights(dst []float32) []float32 { return append(dst, f.state[:f.n]...) }

func (f *flatStore) setWeights(w []float32) { copy(f.state, w) }

func (f *flatStore) size() int { return len(f.state) }

func (f *flatStore) save(s *Snapshot) {
	s.Offsets = nil
	s.State = resize(s.State, len(f.state))
	copy(s.State, f.state)
}

func (f *flatStore) load(s *Snapshot) {
	if s.Offsets == nil {
		copy(f.state, s.State)
		return
	}
	f.write(s.Offsets, s.State)
}
