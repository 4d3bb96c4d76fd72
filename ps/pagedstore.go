package ps

import (
	"math/bits"
	"slices"
	"unsafe"

	"parley/internal/linalg/buffer"
)

// This file has the store in which a large range keeps the parameters (keys) that training has written. A row is the
// floats (slots) of one key: its weight, and then the optimizer's accumulators. The span is all keys of the range.
// Here a column is a single key.
//
// For a checkpoint, the range takes a frozen copy, which later writes leave unchanged. Another goroutine calls its
// save, which lists the keys in Snapshot.Offsets, and puts slot 0 of all of them into Snapshot.State, then slot 1, and
// so on.

// A page is a run of keys whose header, a rowPage, fills one cache line. That leaves room for a bitmap of 256 bits.
const (
	pageBits  = 8             // log2 of the keys in a page
	pageKeys  = 1 << pageBits // the keys in a page
	pageWords = pageKeys / 64 // the words of its bitmap
)

// pagedStore is a sparse row store for single parameters. Only written parameters have a row; the others read
// as their initial weight and zeros. A bitmap says which parameters have a row, and a row is found by
// counting the bits before it. So a parameter costs its row plus two bits for each parameter of the span,
// rows stay in order, and ascending batches read memory sequentially. (A hash table with open addressing
// would also need keys, row numbers, empty buckets and probing.)
//
// It implements keyStore, where its methods are described, for the sparse ranges of all but the widest models. Its
// reads and writes are in pagedaccess.go. A key is named by its offset in the range.
type pagedStore struct {
	n     int                                    // the number of keys in the span
	slots int                                    // the number of floats in a row
	keys  int                                    // the number of keys that have rows
	pages []rowPage                              // the key at offset o is in pages[o>>pageBits]
	zeros []float32                              // a row that stands in for missing ones
	draw  func(weights []float32, offset uint32) // sets initial weights; nil if they are zero

	// generation counts the frozen copies that were made. The rows of a page of an earlier generation may be shared
	// with one, and are copied on write.
	generation uint32

	// These are scratch buffers.
	added   []uint32 // the keys that an insertion adds
	missing []uint32 // the keys of a write that have no writable row
	places  []int    // the index of each missing key among the offsets of the write
}

// rowPage has the rows of its keys, in key order. It is 64 bytes long, and tools/kernelgen knows its layout.
type rowPage struct {
	words      [pageWords]uint64 // a bit for each key, set if it has a row
	ranks      [pageWords]uint8  // for each word, the number of set bits in the words before it
	generation uint32            // that of the store when the page last copied its rows
	rows       []float32         // the rows, one after the other
}

func newPagedStore(n, slots int, draw func(weights []float32, offset uint32)) *pagedStore {
	pages := make([]rowPage, (n+pageKeys-1)>>pageBits)
	floats := len(pages) * int(unsafe.Sizeof(rowPage{})) / 4 // the size of the headers, which lookups read at random
	AdviseHugePages(unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(pages))), floats))
	return &pagedStore{n: n, slots: slots, draw: draw, zeros: make([]float32, slots), pages: pages}
}

// rank returns the number of rows before that of the key, and whether it has one.
func (p *rowPage) rank(o uint32) (int, bool) {
	w := o % pageKeys / 64
	bit := uint64(1) << (o % 64)
	word := p.words[w]
	return int(p.ranks[w]) + bits.OnesCount64(word&(bit-1)), word&bit != 0
}

// inPage returns how many of the ascending offsets are in the page of the first.
func inPage(offsets []uint32) int {
	end := offsets[0] | (pageKeys - 1)
	if offsets[len(offsets)-1] <= end {
		return len(offsets)
	}
	k := 1
	for k < len(offsets) && offsets[k] <= end {
		k++
	}
	return k
}

// copyOnWrite copies the rows of a page if a frozen copy shares them.
func (t *pagedStore) copyOnWrite(p *rowPage) {
	if p.generation != t.generation {
		p.rows = slices.Clone(p.rows)
		p.generation = t.generation
	}
}

// insert gives rows to those of a page's keys that have none.
func (t *pagedStore) insert(p *rowPage, offsets []uint32) {
	t.added = t.added[:0]
	for _, o := range offsets {
		if _, has := p.rank(o); !has {
			t.added = append(t.added, o)
		}
	}
	t.keys += len(t.added)
	p.insert(t.added, t.slots)
}

// insert adds zero rows for new keys. It shifts the existing rows, starting from the last.
func (p *rowPage) insert(fresh []uint32, slots int) {
	old := len(p.rows)
	p.grow(old + len(fresh)*slots)
	end := old
	for i := len(fresh) - 1; i >= 0; i-- {
		r, _ := p.rank(fresh[i])
		copy(p.rows[(r+i+1)*slots:], p.rows[r*slots:end])
		clear(p.rows[(r+i)*slots : (r+i+1)*slots])
		end = r * slots
	}
	for _, o := range fresh {
		p.words[o%pageKeys/64] |= 1 << (o % 64)
	}
	p.rerank()
}

// drop removes the rows of ascending keys, which then read as their initial values again.
func (t *pagedStore) drop(offsets []uint32) {
	for len(offsets) > 0 {
		k := inPage(offsets)
		p := &t.pages[offsets[0]>>pageBits]
		t.copyOnWrite(p)
		t.keys -= p.drop(offsets[:k], t.slots)
		offsets = offsets[k:]
	}
}

// drop removes the rows of some keys and returns their number. It goes backwards, so that the ranks stay valid.
func (p *rowPage) drop(offsets []uint32, slots int) (n int) {
	for i := len(offsets) - 1; i >= 0; i-- {
		o := offsets[i]
		if r, has := p.rank(o); has {
			p.rows = slices.Delete(p.rows, r*slots, (r+1)*slots)
			p.words[o%pageKeys/64] &^= 1 << (o % 64)
			n++
		}
	}
	if cap(p.rows) > 2*len(p.rows) {
		p.rows = slices.Clone(p.rows)
	}
	p.rerank()
	return n
}

// rerank counts the rows before those of each word.
func (p *rowPage) rerank() {
	n := 0
	for w, word := range p.words {
		p.ranks[w] = uint8(n)
		n += bits.OnesCount64(word)
	}
}

// grow resizes the rows. It reserves only an eighth more, since memory matters more here than copying.
func (p *rowPage) grow(n int) {
	if n > cap(p.rows) {
		p.rows = append(slices.Grow([]float32(nil), n+n/8), p.rows...)
	}
	p.rows = p.rows[:n]
}

// each calls visit with each page that has rows and the offset of its first key.
func (t *pagedStore) each(visit func(first uint32, p *rowPage)) {
	for i := range t.pages {
		if p := &t.pages[i]; len(p.rows) > 0 {
			visit(uint32(i)<<pageBits, p)
		}
	}
}

func (t *pagedStore) eachColumn(visit func(offsets []uint32)) {
	var offsets []uint32
	t.each(func(first uint32, p *rowPage) {
		offsets = buffer.AppendSetBits(offsets[:0], p.words[:], first)
		visit(offsets)
	})
}

// weights appends the weights of all keys of the span, including the initial ones of keys without a row.
func (t *pagedStore) weights(dst []float32) []float32 {
	n := len(dst)
	dst = append(dst, make([]float32, t.n)...)
	if t.draw != nil {
		t.draw(dst[n:], 0)
	}
	var offsets []uint32
	t.each(func(first uint32, p *rowPage) {
		offsets = buffer.AppendSetBits(offsets[:0], p.words[:], first)
		for i, o := range offsets {
			dst[n+int(o)] = p.rows[i*t.slots]
		}
	})
	return dst
}

// setWeights loads w as a snapshot that has all keys, but only their first slot.
func (t *pagedStore) setWeights(w []float32) { t.load(&Snapshot{State: w}) }

// freeze returns a copy-on-write view.
func (t *pagedStore) freeze() frozenRows { return t.frozen() }

// frozen copies the page headers, and shares the rows until the store writes to them.
func (t *pagedStore) frozen() keyStore {
	t.generation++
	return &pagedStore{n: t.n, slots: t.slots, keys: t.keys, zeros: t.zeros, pages: slices.Clone(t.pages)}
}

// size returns the number of 4-byte values that save copies: an offset and a row for each key.
func (t *pagedStore) size() int { return t.keys * (1 + t.slots) }

// thaw ends the use of a frozen copy. The garbage collector frees its rows, so there is nothing to do.
func (t *pagedStore) thaw() {}

func (t *pagedStore) count() int { return t.keys }

func (t *pagedStore) bytes() int64 { return t.freezeBytes() + 4*int64(t.keys)*int64(t.slots) }

// freezeBytes returns the memory that frozen allocates, which is that of the page headers.
func (t *pagedStore) freezeBytes() int64 {
	return int64(unsafe.Sizeof(rowPage{})) * int64(len(t.pages))
}

func (t *pagedStore) save(s *Snapshot) {
	// Nil offsets would mean that the snapshot has all keys of the span.
	if s.Offsets == nil {
		s.Offsets = []uint32{}
	}
	s.Offsets = resize(s.Offsets, t.keys)[:0]
	s.State = resize(s.State, t.keys*t.slots)
	t.each(func(first uint32, p *rowPage) {
		at := len(s.Offsets)
		s.Offsets = buffer.AppendSetBits(s.Offsets, p.words[:], first)
		for i := range len(s.Offsets) - at {
			for j := range t.slots {
				s.State[j*t.keys+at+i] = p.rows[i*t.slots+j]
			}
		}
	})
}

// load restores a snapshot. If that has all keys, those that still have their initial values get no row.
func (t *pagedStore) load(s *Snapshot) { loadSparse(t, s, columnLayout{t.n, 1}, t.slots, t.draw) }
