package plan

import (
	"math"
	"sort"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Range is a part of the keys, which one server holds as a whole.
type Range struct {
	param.Span
	Width int  // keys that go together, in messages and on the server: those of a column, or one
	Dense bool // each round updates all of its keys
}

// Columns returns how many there are in the range.
func (r Range) Columns() int { return r.Len() / r.Width }

// RangesFor returns all ranges, beginning with one that depends on the worker, so that trainers ask different servers.
func (p *Plan) RangesFor(w param.Worker) []param.RangeID {
	all, first := buffer.Sequence[param.RangeID](len(p.Ranges)), int(w)*len(p.Ranges)/p.Job.Run.Workers
	return append(all[first:], all[:first]...)
}

// cutKeys divides the keys into ranges: as a full-batch method aligns them, or at whole columns.
func (p *Plan) cutKeys() []Range {
	n, method := p.Job.Run.Ranges, p.Job.Method()
	if p.Job.Model.About().RunsCode {
		return newSectionLoads(p.Job.Model.Module, p.Job.Run.Batch).cut(n)
	}
	if method.Dense { // a contribution has two numbers per key, and a range's part must fit into one message
		n = max(n, p.leastRanges(p.Keys, 2))
	} else if method.FullBatch() && p.Job.Model.About().InParts && p.Bias() > MaxDenseKeys { // one range could not hold it
		n = max(n, p.leastRanges(p.Keys, 1))
	}
	switch {
	case p.Job.Run.Solver != nil && p.Job.Run.Solver.Exact:
		return cut(p.Keys, 1, 1, Range{Width: 1, Dense: true})
	case p.Job.Run.FollowsPath():
		return cut(p.Keys, n, uint64(p.Job.Run.Solver.Path.BlockKeys()), Range{Width: 1, Dense: true})
	case method.HasTerms:
		return newAdditiveCutter(p).cut(n)
	case method.FullBatch():
		return cut(p.Keys, n, method.Alignment(p.Width), Range{Width: 1, Dense: method.Dense})
	case p.Layers.ClipsSums(p.Job):
		return cut(p.Keys, 1, 1, Range{Width: 1, Dense: true})
	case p.Whole:
		return cut(p.Keys, n, 1, Range{Width: 1, Dense: true})
	case p.Job.Model.About().OwnTail:
		return p.cutWithTail(n)
	}
	return p.cutColumns(p.Keys, max(n, p.leastRanges(p.Keys, 1)))
}

// cut divides n keys into nearly equal ranges that start at multiples of leaf. like has their other fields.
func cut(n param.Key, ranges int, leaf uint64, like Range) []Range {
	leaves := (uint64(n) + leaf - 1) / leaf
	count := min(uint64(ranges), leaves)
	spans := make([]Range, count)
	for i := range spans {
		spans[i] = like
		spans[i].Lo = param.Key(uint64(i) * leaves / count * leaf)
		spans[i].Hi = min(n, param.Key(uint64(i+1)*leaves/count*leaf))
	}
	return spans
}

// cutWithTail divides the keys into ranges of columns, followed by dense ranges for the tail. The tail gets its share of
// the n ranges by its traffic, and at least one.
func (p *Plan) cutWithTail(n int) []Range {
	least, tail, ofTail := max(1, p.leastRanges(p.Bias(), 1)), p.Keys-p.Bias(), 1
	n = max(n, least+1)
	if p.knowsTraffic() {
		n = max(least+1, min(n, int(p.Train.Columns)+1))
		ofTail = max(1, min(n-least, int(tail), int(math.Round(float64(n)*float64(tail)/p.BatchKeys()))))
	}
	ranges := p.cutColumns(p.Bias(), n-ofTail)
	for _, r := range cut(tail, ofTail, 1, Range{Width: 1, Dense: true}) {
		r.Lo, r.Hi = p.Bias()+r.Lo, p.Bias()+r.Hi
		ranges = append(ranges, r)
	}
	return ranges
}

// knowsTraffic reports whether the ranges can follow the traffic of the sample's columns.
func (p *Plan) knowsTraffic() bool {
	s := p.Train.Statistics
	return s != nil && s.Traffic != nil && !p.Job.HasEvenRanges() && !p.Wide()
}

// cutColumns divides the keys below end into n ranges of whole columns, so that the batches of a mini-batch method pull
// about as much from each. With equal sizes, the ranges with the features of few categories would get most of the traffic.
func (p *Plan) cutColumns(end param.Key, n int) []Range {
	width := param.Key(p.Width)
	ranges := cut(end, n, uint64(width), Range{Width: p.Width})
	// A range's cost is a mix of its shares of the traffic and of the keys. The weight of the keys grows with the model,
	// so that no range gets more than half of rangeKeys from the mix.
	const leastWeight = 0.05
	ofSize := max(leastWeight, 2*float64(end)/float64(len(ranges)*rangeKeys))
	if !p.knowsTraffic() || ofSize >= 1 {
		return ranges
	}
	columns, n := int((end+width-1)/width), len(ranges)
	for i := 1; i < n; i++ {
		at := sort.Search(columns, func(c int) bool {
			cost := ofSize*float64(c)/float64(columns) + float64((1-ofSize)*p.Train.Statistics.Traffic.Below(uint32(c)))
			return cost >= float64(i)/float64(n)
		})
		at = min(max(at, int(ranges[i-1].Lo/width)+1), columns-(n-i)) // so that every range has a column
		ranges[i-1].Hi, ranges[i].Lo = param.Key(at)*width, param.Key(at)*width
	}
	return ranges
}

// BatchKeys estimates how many keys a worker of a mini-batch method pulls in a round.
func (p *Plan) BatchKeys() float64 {
	if p.Job.Model.About().RunsCode {
		return newSectionLoads(p.Job.Model.Module, p.Job.Run.Batch).traffic()
	}
	if p.Whole {
		return float64(p.Keys)
	}
	return float64(p.ColumnsIn(int64(p.Job.Run.Batch))*float64(p.Width)) + float64(p.Layout.Tail)
}

// ColumnsIn estimates the number of distinct columns in some rows.
func (p *Plan) ColumnsIn(rows int64) float64 {
	most := min(float64(p.Train.Columns), float64(rows)*float64(p.RowValues()))
	if s := p.Train.Statistics; s != nil && s.Traffic != nil {
		return min(most, s.Traffic.ColumnsIn(rows))
	}
	return most
}
