package boost

import (
	"cmp"
	"encoding/binary"
	"runtime"
	"slices"
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
)

// chunkRows is the number of rows that are gathered before they are added to a histogram. A chunk is added eight
// columns (one word) at a time, so that the bins of those columns stay in the L1 cache.
const chunkRows = 1024

// Wide rows are added in strips of stripWords words, each for all rows of a node, so that the bins and the chunk of a
// strip stay in the L2 cache. The last strip also has the bundles and the two-byte columns. The rows of a strip
// are far apart, and are gathered stripRows at a time, so that their pages stay in the TLB.
const stripWords, stripRows = 16, 32

// scratch is the working memory of one goroutine.
type scratch struct {
	rows    [maxBlockRows]uint16
	folds   [maxBlockRows]uint8
	column  [maxBlockRows]uint8
	columns []uint8
	chosen  []uint16
	ones    []float32
	labels  []float32
	memory  []float64
	cells   []uint32

	group   metric.Group
	lambdas objective.GroupDerivatives

	histogram []sums
	bundled   bundleSums
	long      []longBin
	ofRange   []int64 // the bins of one range
	packed    []byte
	gathered  int
	floating  [chunkRows]derivatives
	fixed     [chunkRows]sums
	firstWord int // of the current strip
	words     []wordChunk
	wide      [][chunkRows]uint16
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// inParallel is like parallel.Do, but lends each call a scratch from the pool.
func inParallel(n, work int, part func(i int, s *scratch)) {
	parallel.Do(n, work, func(i int) {
		s := scratches.Get().(*scratch)
		defer scratches.Put(s)
		part(i, s)
	})
}

// floats returns three temporary vectors of n elements, which are valid until the next call.
func (s *scratch) floats(n int) (a, b, c []float64) {
	s.memory = buffer.Resize(s.memory, 3*n)
	return s.memory[:n], s.memory[n : 2*n], s.memory[2*n:]
}

// build returns the histogram of r.nodes[0] over the in-bag rows of the given blocks. The result is valid until the
// scratch is used again.
func (s *scratch) build(l *layout, r *request, blocks []*block) []int64 {
	s.histogram = buffer.Zeros(s.histogram, l.size())
	if r.long {
		s.long = buffer.Zeros(s.long, l.size())
	}
	blocks = s.addSparse(l, r, blocks)
	s.words, s.wide = buffer.Resize(s.words, stripWords), s.wide[:0]
	for s.firstWord = 0; s.firstWord+stripWords < l.singleWords(); s.firstWord += stripWords {
		s.addStrip(l, r, blocks)
	}
	s.words, s.wide = buffer.Resize(s.words, l.words()-s.firstWord), buffer.Resize(s.wide, len(l.columns)-l.narrow)
	s.addStrip(l, r, blocks)
	if r.long {
		r.empty(s.long, s.histogram)
		return buffer.View[int64](s.long)
	}
	return buffer.View[int64](s.histogram)
}

// addStrip adds the columns of the current strip to the histogram, for all rows of the node.
func (s *scratch) addStrip(l *layout, r *request, blocks []*block) {
	s.gathered, s.bundled.books = 0, nil
	q, counted := r.quantizer(), 0 // counted is the number of rows added to s.histogram since it was last emptied
	for _, k := range blocks {
		t := &k.trees[r.tree]
		if s.firstWord+len(s.words) == l.words() {
			s.bundled.books = t.books // all blocks have the same
		}
		for rows := t.rows(r.nodes[0].node, inBag); len(rows) > 0; {
			n := min(len(rows), chunkRows-s.gathered)
			if len(s.words) < l.words() {
				n = min(n, stripRows)
			}
			s.gather(t, rows[:n], l.words())
			rows = rows[n:]
			if s.gathered < chunkRows {
				continue
			}
			s.flush(l, &q)
			counted += chunkRows
			if r.long && counted+chunkRows > r.capacity() {
				s.bundled.spread(s.histogram, l)
				r.empty(s.long, s.histogram)
				counted = 0
			}
		}
	}
	s.flush(l, &q)
	s.bundled.spread(s.histogram, l)
}

// gather appends rows to the chunk. Each has stride words.
func (s *scratch) gather(t *blockTree, rows []uint16, stride int) {
	words := t.words[s.firstWord:]
	if len(s.words) < stride {
		for w := 0; w < len(s.words); w += cacheLine / wordColumns {
			prefetch(words[w:], rows, stride)
		}
	} else if int(rows[len(rows)-1]-rows[0]) > 2*len(rows) { // the processor prefetches dense rows by itself
		prefetch(words, rows, stride)
	}
	gather(buffer.View[uint64](s.floating[s.gathered:]), buffer.View[uint64](t.derivatives), rows, 1)
	gatherWords(s.words, s.gathered, words, rows, stride)
	for c, codes := range t.wide[:len(s.wide)] {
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
	singles, singleWords := l.singles[s.firstWord*wordColumns:], min(len(s.words), l.singleWords()-s.firstWord)
	for w := range singleWords {
		offsets := singles[w*wordColumns : min((w+1)*wordColumns, len(singles))]
		accumulate(s.histogram, offsets, s.words[w][:s.gathered], values)
	}
	s.bundled.add(s.histogram, l, s.words[singleWords:], values)
	for c := range s.wide {
		histogram := s.histogram[l.offsets[l.narrow+c]:]
		for i, code := range s.wide[c][:len(values)] {
			histogram[code] = histogram[code].plus(values[i])
		}
	}
	s.gathered = 0
}

// piece is one goroutine's share of building histograms: the rows of one requested node in consecutive blocks.
type piece struct {
	request int
	lo, hi  int // the piece covers blocks[lo:hi]
	rows    int
}

// diskBytes is the size of the rows of a piece if blocks are on disk. All requests then work through one such group of
// blocks before the next, so that it is read from disk only once per round.
const diskBytes = 64 << 20

// cutPieces divides the work on a round's histograms into pieces, and also returns the total number of rows to add. The
// largest pieces come first, so that the cores finish at about the same time. If histograms are sent as they are built,
// the small pieces precede even those: they have most of the bytes, which then travel while the large ones are built.
func cutPieces(requests []request, blocks []*block, sendsAhead bool) (pieces []piece, total int) {
	rows, bytes := make([]int, len(requests)), 0
	for _, k := range blocks {
		const treeBytes = 10 // a row's derivatives, and its place in the order
		bytes += k.rows * len(k.codes) * (k.codes[0].rowBytes + 2*len(k.codes[0].wide) + treeBytes)
		for i := range requests {
			n := len(k.trees[requests[i].tree].rows(requests[i].nodes[0].node, inBag))
			rows[i], total = rows[i]+n, total+n
		}
	}
	onDisk := slices.ContainsFunc(blocks, func(k *block) bool { return k.onDisk })
	mostBlocks := len(blocks)
	if onDisk {
		mostBlocks = 1 + (len(blocks)-1)/(1+bytes/diskBytes)
	}
	// Each piece takes a share of the rows that are left (guided self-scheduling), so the last ones are short. The
	// minimum size amortizes clearing and merging a histogram.
	cores, left := runtime.GOMAXPROCS(0), total
	least := max(8*chunkRows, total/(16*cores))
	order := buffer.Sequence[int](len(requests))
	slices.SortFunc(order, func(a, b int) int { return rows[b] - rows[a] })
	for _, i := range order {
		for lo := 0; ; {
			size := max(least, left/(2*cores-1))
			hi := min(len(blocks), lo+mostBlocks, lo+1+size*len(blocks)/max(1, rows[i]))
			n := rows[i] * (hi - lo) / max(1, len(blocks))
			pieces = append(pieces, piece{i, lo, hi, n})
			left -= n
			if lo = hi; lo == len(blocks) {
				break
			}
		}
	}
	slices.SortFunc(pieces, func(a, b piece) int {
		if onDisk {
			return cmp.Or(a.lo-b.lo, b.rows-a.rows)
		}
		return b.rows - a.rows
	})
	if sendsAhead && !onDisk {
		if small := slices.IndexFunc(pieces, func(p piece) bool { return p.rows*len(pieces) < total }); small > 0 {
			slices.Reverse(pieces[small:])
			pieces = slices.Concat(pieces[small:], pieces[:small])
		}
	}
	return pieces, total
}

// buildHistograms builds the histograms of a round's requests. It appends each range's columns of them to that range's
// message in parts, in packed form. sendAhead is the result of trainer.Host.SenderAhead.
func buildHistograms(parts [][]float32, l *layout, ranges []rangeColumns, requests []request, blocks []*block,
	sendAhead func(id int) bool) {
	pieces, rows := cutPieces(requests, blocks, sendAhead != nil)
	nodes := make([]pieceSum, len(requests))
	for _, p := range pieces {
		nodes[p.request].missing++
	}
	appending := make([]sync.Mutex, len(parts))
	inParallel(len(pieces), rows*len(l.columns)/2+2*len(pieces)*l.size(), func(i int, s *scratch) {
		p := pieces[i]
		r := &requests[p.request]
		built, words := s.build(l, r, blocks[p.lo:p.hi]), binWords(r.long)
		if !nodes[p.request].complete(built) {
			return
		}
		for c, column := range l.columns {
			if !r.sample.includes(column) { // the search skips it, so it is sent as empty bins
				clear(built[words*l.offsets[c] : words*l.offsets[c+1]])
			}
		}
		mean, sent := r.meanHessian(built, l.columns), false
		for j := range parts {
			own := built
			if len(parts) > 1 {
				s.ofRange = s.ofRange[:0]
				for _, c := range ranges[j].numbers {
					s.ofRange = append(s.ofRange, built[words*l.offsets[c]:words*l.offsets[c+1]]...)
				}
				own = s.ofRange
			}
			s.packed = r.pack(binary.LittleEndian.AppendUint32(s.packed[:0], uint32(p.request)), own, mean)
			appending[j].Lock()
			parts[j] = appendSection(parts[j], s.packed)
			sent = sendAhead != nil && sendAhead(j) || sent
			appending[j].Unlock()
		}
		if sent {
			runtime.Gosched() // while all cores are busy, the pieces would otherwise wait until a goroutine is preempted
		}
	})
}

// pieceSum sums the histograms of a node's pieces.
type pieceSum struct {
	sync.Mutex
	missing int // the number of pieces that have not been added
	sum     *[]int64
}

var pieceSums = sync.Pool{New: func() any { return new([]int64) }}

// complete takes the histogram of a piece, and reports whether it was the last one. If so, it adds the others to it.
func (p *pieceSum) complete(histogram []int64) bool {
	p.Lock()
	defer p.Unlock()
	p.missing--
	switch {
	case p.sum == nil && p.missing > 0:
		p.sum = pieceSums.Get().(*[]int64)
		*p.sum = append((*p.sum)[:0], histogram...)
	case p.missing > 0:
		add(*p.sum, *p.sum, histogram)
	case p.sum != nil:
		add(histogram, histogram, *p.sum)
		pieceSums.Put(p.sum)
	}
	return p.missing == 0
}
