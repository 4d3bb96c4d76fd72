package ps

import (
	"runtime"
	"unsafe"
)

// This file has the reads and writes of a pagedStore, which a sparse range calls for every pull and round. The store
// has a row of floats (slots) for each key that was written, in pages of neighbouring keys. Lookups are bound by cache
// misses, so keys are located in batches, whose misses overlap. Offsets name keys and ascend. Values are slot-major:
// slot s of the i-th of m keys is at s*m+i.
//
// A frozen copy, from which a checkpoint is written, shares the pages that have an earlier generation than the store.
// These are copied before they are written.
//
// A page's header has a bitmap of its keys that have rows, and its rows are packed in key order. So rank, the number
// of set bits before a key, is the index of its row, and inserting a row shifts the later ones. Slot 0 is the weight,
// and t.draw, unless nil, computes the initial weights of neighbouring keys. locate is locatePortably, or an assembly
// kernel with the same result.

// readKeys is the number of keys that are looked up at once: enough for their cache
// misses to overlap, few enough for what they bring to stay in the cache.
const readKeys = 512

// noRow is what locate gives for a key without a row: a row of zeros.
func (t *pagedStore) noRow() *float32 { return &t.zeros[0] }

// locatePortably sets rows to the first values of the keys' rows, or to noRow. With writable, rows that a frozen
// copy shares count as missing.
func (t *pagedStore) locatePortably(rows []*float32, offsets []uint32, writable bool) {
	var sum uint64
	for _, o := range offsets { // prefetch the page headers: these loads are independent, so their misses overlap
		sum += t.pages[o>>pageBits].words[0]
	}
	runtime.KeepAlive(sum)
	for i, o := range offsets {
		p := &t.pages[o>>pageBits]
		rows[i] = t.noRow()
		if r, has := p.rank(o); has && (!writable || p.generation == t.generation) {
			rows[i] = &p.rows[r*t.slots]
		}
	}
}

// slotOf returns the address of a slot in a row, without a bounds check.
func slotOf(row *float32, slot int) *float32 {
	return (*float32)(unsafe.Add(unsafe.Pointer(row), 4*slot))
}

// read fills dst with as many leading slots of some keys as fit. A key without a row has its initial weight and zeros.
func (t *pagedStore) read(dst []float32, offsets []uint32) {
	var located [readKeys]*float32
	m := len(offsets)
	for at := 0; at < m; at += readKeys {
		some := offsets[at:min(at+readKeys, m)]
		rows := located[:len(some)]
		t.locate(rows, some, false)
		for s := 0; s < t.slots && s*m < len(dst); s++ {
			to := dst[s*m+at:][:len(rows)]
			for i, row := range rows {
				to[i] = *slotOf(row, s)
			}
		}
		if t.draw != nil {
			t.initMissing(dst[at:at+len(some)], some, rows)
		}
	}
}

// initMissing sets the initial weights of keys that have no rows.
func (t *pagedStore) initMissing(weights []float32, offsets []uint32, rows []*float32) {
	none := t.noRow()
	for i := 0; i < len(offsets); {
		if rows[i] != none {
			i++
			continue
		}
		end := i + 1 // of a run of neighbours
		for end < len(offsets) && offsets[end] == offsets[end-1]+1 && rows[end] == none {
			end++
		}
		t.draw(weights[i:end], offsets[i])
		i = end
	}
}

// write sets the rows of some keys. It stores into the writable rows that exist, and then makes room for the others and
// looks these up again.
func (t *pagedStore) write(offsets []uint32, src []float32) {
	var located [readKeys]*float32
	m := len(offsets)
	none := t.noRow()
	for at := 0; at < m; at += readKeys {
		some := offsets[at:min(at+readKeys, m)]
		rows := located[:len(some)]
		t.locate(rows, some, true)
		t.missing = t.missing[:0]
		t.places = t.places[:0]
		for i, row := range rows {
			if row == none {
				t.missing = append(t.missing, some[i])
				t.places = append(t.places, at+i)
			} else {
				storeRow(row, src[at+i:], m, t.slots)
			}
		}
		t.makeWritable(t.missing)
		t.locate(rows, t.missing, true)
		for i, place := range t.places {
			storeRow(rows[i], src[place:], m, t.slots)
		}
	}
}

// storeRow sets the leading slots of a row to every m-th value of src.
func storeRow(row *float32, src []float32, m, slots int) {
	for s, at := 0, 0; s < slots && at < len(src); s, at = s+1, at+m {
		*slotOf(row, s) = src[at]
	}
}

// makeWritable gives ascending keys rows that no frozen copy shares.
func (t *pagedStore) makeWritable(offsets []uint32) {
	var sum float32
	for _, o := range offsets { // prefetch the rows that the insertions will shift
		p := &t.pages[o>>pageBits]
		if r, _ := p.rank(o); r*t.slots < len(p.rows) {
			sum += p.rows[0] + p.rows[r*t.slots]
		}
	}
	runtime.KeepAlive(sum)
	for len(offsets) > 0 {
		// The first k keys are in one page. copyOnWrite gives that page rows of its own if a frozen copy shares them,
		// and insert adds rows for those of the keys that have none.
		k := inPage(offsets)
		p := &t.pages[offsets[0]>>pageBits]
		t.copyOnWrite(p)
		t.insert(p, offsets[:k])
		offsets = offsets[k:]
	}
}
