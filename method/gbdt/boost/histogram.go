package boost

import (
	"cmp"
	"runtime"
	"slices"
	"sync"

	"parley/internal/linalg/parallel"
)

// chunkRows is the number of rows that are gathered before they are added to a histogram, a word at a time. The bins of
// one word then stay in the first-level cache.
const chunkRows = 1024

// scratch is the working memory of one goroutine.
type scratch struct {
	rows   [maxBlockRows]uint16
	folds  [maxBlockRows]uint8
	chosen []uint16
	ones   []float32
	labels []float32
	memory []float64

	histogram []sums
	long      []longBin
	gathered  int
	floating  [chunkRows]derivatives
	fixed     [chunkRows]sums
	words     [][chunkRows + 8]uint64 // the padding spreads them over the sets of the cache
	wide      [][chunkRows]uint16
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// inParallel is parallel.Do with a scratch.
func inParallel(n, work int, part func(i int, s *scratch)) {
	parallel.Do(n, work, func(i int) {
		s := scratches.Get().(*scratch)
		defer scratches.Put(s)
		part(i, s)
	})
}

func resized[T any](x []T, n int) []T { return slices.Grow(x[:0], n)[:n] }

// floats returns three vectors of n elements.
func (s *scratch) floats(n int) (a, b, c []float64) {
	s.memory = resized(s.memory, 3*n)
	return s.memory[:n], s.memory[n : 2*n], s.memory[2*n:]
}

// build returns the histogram of the first node of a request, over some blocks.
func (s *scratch) build(l *layout, r *request, blocks []*block) []int64 {
	s.histogram, s.words, s.wide = resized(s.histogram, l.size()), resized(s.words, l.words()), resized(s.wide, len(l.columns)-l.narrow)
	clear(s.histogram)
	if r.long {
		s.long = resized(s.long, l.size())
		clear(s.long)
	}
	s.gathered = 0
	q, counted := r.quantizer(), 0 // the rows in s.histogram
	for _, k := range blocks {
		t := &k.trees[r.tree]
		for rows := t.rows(r.nodes[0].node, inBag); len(rows) > 0; {
			n := min(len(rows), chunkRows-s.gathered)
			s.gather(k, t, rows[:n])
			rows = rows[n:]
			if s.gathered < chunkRows {
				continue
			}
			s.flush(l, &q)
			counted += chunkRows
			if r.long && counted+chunkRows > r.capacity() {
				r.empty(s.long, s.histogram)
				counted = 0
			}
		}
	}
	s.flush(l, &q)
	if r.long {
		r.empty(s.long, s.histogram)
		return view[int64](s.long)
	}
	return view[int64](s.histogram)
}

func (s *scratch) gather(k *block, t *blockTree, rows []uint16) {
	gather(view[uint64](s.floating[s.gathered:]), view[uint64](t.derivatives), rows, 1)
	for w := range s.words {
		gather(s.words[w][s.gathered:], k.words[w:], rows, len(s.words))
	}
	for c, codes := range k.wide {
		dst := s.wide[c][s.gathered:][:len(rows)]
		for i, row := range rows {
			dst[i] = codes[row]
		}
	}
	s.gathered += len(rows)
}

// flush adds the gathered rows to the histogram.
func (s *scratch) flush(l *layout, q *quantizer) {
	values := s.fixed[:s.gathered]
	quantize(values, s.floating[:s.gathered], q)
	for w := range s.words {
		accumulate(s.histogram, l.offsets[w*wordColumns:min((w+1)*wordColumns, l.narrow)], s.words[w][:s.gathered], values)
	}
	for c := range s.wide {
		histogram := s.histogram[l.offsets[l.narrow+c]:]
		for i, code := range s.wide[c][:len(values)] {
			histogram[code] = histogram[code].plus(values[i])
		}
	}
	s.gathered = 0
}

// piece is the work of one goroutine on a histogram.
type piece struct {
	request int
	lo, hi  int // blocks
	rows    int
}

// diskBlocks is the number of blocks on disk that all nodes read before any reads the next ones.
const diskBlocks = 4

// cutPieces divides the histograms of a round among the cores, the largest pieces first. It also returns their rows.
func cutPieces(requests []request, blocks []*block) (pieces []piece, total int) {
	rows := make([]int, len(requests))
	for _, k := range blocks {
		for i := range requests {
			n := len(k.trees[requests[i].tree].rows(requests[i].nodes[0].node, inBag))
			rows[i], total = rows[i]+n, total+n
		}
	}
	onDisk := slices.ContainsFunc(blocks, func(k *block) bool { return k.onDisk })
	size := max(8*chunkRows, total/(4*runtime.GOMAXPROCS(0)))
	for i, n := range rows {
		count := max(1, min(n/size, len(blocks)))
		if onDisk {
			count = (len(blocks) + diskBlocks - 1) / diskBlocks
		}
		for j := range count {
			pieces = append(pieces, piece{i, len(blocks) * j / count, len(blocks) * (j + 1) / count, n / count})
		}
	}
	slices.SortFunc(pieces, func(a, b piece) int {
		if onDisk {
			return cmp.Or(a.lo-b.lo, b.rows-a.rows)
		}
		return b.rows - a.rows
	})
	return pieces, total
}

// buildHistograms sets the integers of a contribution, by range, to the histograms of the requests.
func buildHistograms(parts [][]int64, l *layout, requests []request, blocks []*block) {
	pieces, rows := cutPieces(requests, blocks)
	nodes := make([]struct {
		sync.Mutex
		begun bool
	}, len(requests))
	inParallel(len(pieces), (rows*len(l.columns)+len(pieces)*l.size())/2, func(i int, s *scratch) {
		p := pieces[i]
		built, node := s.build(l, &requests[p.request], blocks[p.lo:p.hi]), &nodes[p.request]
		node.Lock()
		defer node.Unlock()
		for _, part := range parts {
			size := len(part) / len(requests)
			if dst := part[p.request*size:][:size]; node.begun {
				add(dst, dst, built)
			} else {
				copy(dst, built)
			}
			built = built[size:]
		}
		node.begun = true
	})
}
