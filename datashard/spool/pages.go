package spool

import "io"

// pageBytes is the size of a page of pagedBytes.
const pageBytes = 256 << 10

// pagedBytes holds bytes in pages, all of which but the last are full. One slice that grew instead
// would be copied again and again, and would touch three times the memory.
type pagedBytes [][]byte

// reserve makes room for n more bytes after the size that are there, if the budget allows it. The first
// page starts small, since there may be thousands of small files.
func (p *pagedBytes) reserve(size int64, n int, budget *Spooler) bool {
	have := p.capacity()
	need := size + int64(n)
	if need <= have {
		return true
	}
	want := min(max(need, 2*have), pageBytes)
	if need > pageBytes {
		want = (need + pageBytes - 1) / pageBytes * pageBytes
	}
	if !budget.tryReserve(want - have) {
		return false
	}
	if have < pageBytes {
		first := make([]byte, 0, min(want, pageBytes))
		if have > 0 {
			first = append(first, (*p)[0]...)
		}
		*p = pagedBytes{first}
	}
	for p.capacity() < want {
		*p = append(*p, make([]byte, 0, pageBytes))
	}
	return true
}

func (p pagedBytes) capacity() int64 {
	if len(p) == 1 {
		return int64(cap(p[0]))
	}
	return int64(len(p)) * pageBytes
}

// append adds data, for which there is room, after the size bytes that are there.
func (p pagedBytes) append(size int64, data []byte) {
	for i := size / pageBytes; len(data) > 0; i++ {
		n := min(len(data), pageBytes-len(p[i]))
		p[i] = append(p[i], data[:n]...)
		data = data[n:]
	}
}

// ReadAt implements io.ReaderAt.
func (p pagedBytes) ReadAt(dst []byte, offset int64) (n int, err error) {
	for n < len(dst) {
		page := offset / pageBytes
		at := int(offset % pageBytes)
		if page >= int64(len(p)) || at >= len(p[page]) {
			return n, io.EOF
		}
		copied := copy(dst[n:], p[page][at:])
		n = n + copied
		offset = offset + int64(copied)
	}
	return n, nil
}
