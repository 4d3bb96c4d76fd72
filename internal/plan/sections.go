package plan

import (
	"sort"

	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/usermodel"
)

// frozenRangeKeys bounds a range of frozen tensors. Up to this size a server stores the keys that no round touches as a
// plain array, and not in a hash table.
const frozenRangeKeys = 1 << 22

// sectionLoad is a section of a user's model, with the traffic that it causes.
type sectionLoad struct {
	kind.Section
	// pulled estimates how many keys of each tensor a worker pulls in a round, and traffic is their sum.
	pulled  []float64
	traffic float64
	ranges  int // into how many it is cut
}

// sectionLoads are the sections of a user's model that have keys, in the order of their keys.
type sectionLoads []sectionLoad

// newSectionLoads returns the sections that have keys, each with the fewest ranges that its size allows.
// batch is run.batch.
func newSectionLoads(module *usermodel.Module, batch int) (loads sectionLoads) {
	lookups := map[string]float64{} // of a batch, by the tensor of a table
	for _, t := range module.Tables {
		dictionary := module.DictionaryOf(t.Name)
		for i := 0; dictionary >= 0 && i < len(module.Encoding.Inputs); i++ {
			if in := &module.Encoding.Inputs[i]; in.Type == usermodel.ID && in.Dictionary == dictionary {
				lookups[t.TensorName()] += float64(in.Elements() * batch)
			}
		}
	}
	for _, s := range kind.Sections(module) {
		load, most := sectionLoad{Section: s}, rangeKeys
		for _, t := range s.Tensors {
			pulled := float64(t.Elements())
			switch {
			case s.Role == usermodel.Frozen:
				pulled, most = 0, frozenRangeKeys
			case s.Width > 0: // frequent ids recur within a batch, so about half of the lookups are of distinct rows
				pulled = min(pulled, float64(lookups[t.Name]/2*float64(s.Width)))
			}
			load.pulled = append(load.pulled, pulled)
		}
		load.traffic = linalg.Sum(load.pulled)
		load.ranges = (s.Keys() + most - 1) / most
		if load.ranges > 0 {
			loads = append(loads, load)
		}
	}
	return loads
}

// width returns the keys that go together: those of a table's row, or one.
func (l *sectionLoad) width() int { return max(1, l.Width) }

// cut divides the keys of a user's model into ranges, of which none spans two sections. n is usually the number of
// servers, to which consecutive ranges are dealt out. So a section is cut into a multiple of n ranges, which gives every
// server the same share of the tables' memory and of the dense traffic. Only a small section with little traffic gets
// fewer, since every range costs two messages for each worker and round.
func (loads sectionLoads) cut(n int) (ranges []Range) {
	const leastTraffic = 1 << 11 // the keys that are worth a message
	mostTraffic := 0.0
	for _, l := range loads {
		mostTraffic = max(mostTraffic, l.traffic)
	}
	for i := range loads {
		l, even := &loads[i], (loads[i].ranges+n-1)/n*n
		if l.ranges == 1 && l.traffic < mostTraffic {
			even = min(even, max(1, int(l.traffic/leastTraffic)))
		}
		l.ranges = min(even, l.Keys()/l.width())
	}
	first := param.Key(0)
	for _, l := range loads {
		for _, r := range l.cut() {
			r.Lo += first
			r.Hi += first
			ranges = append(ranges, r)
		}
		first += param.Key(l.Keys())
	}
	return ranges
}

// cut divides the section, with keys that count from its first. Tables are cut by a mix of traffic and size, as in
// cutColumns, since a small table may have as much traffic as a large one.
func (l *sectionLoad) cut() []Range {
	keys, width := l.Keys(), l.width()
	like := Range{Width: width, Dense: l.Width == 0 && l.Role != usermodel.Frozen}
	ranges := cut(param.Key(keys), l.ranges, uint64(width), like)
	const leastWeight = 0.05
	ofSize := max(leastWeight, 2*float64(keys)/float64(len(ranges)*rangeKeys))
	if l.Width == 0 || l.traffic == 0 || ofSize >= 1 {
		return ranges
	}
	rows, n := keys/width, len(ranges)
	for i := 1; i < n; i++ {
		at := sort.Search(rows, func(row int) bool {
			cost := ofSize*float64(row)/float64(rows) + (1-ofSize)*l.pulledBelow(row*width)/l.traffic
			return cost >= float64(i)/float64(n)
		})
		at = min(max(at, int(ranges[i-1].Lo)/width+1), rows-(n-i)) // so that every range has a row
		ranges[i-1].Hi = param.Key(at * width)
		ranges[i].Lo = ranges[i-1].Hi
	}
	return ranges
}

// pulledBelow returns the traffic of the section's first keys, if that of each tensor is spread evenly over it.
func (l *sectionLoad) pulledBelow(keys int) (pulled float64) {
	for i := 0; i < len(l.Tensors) && keys > 0; i++ {
		size := l.Tensors[i].Elements()
		pulled += l.pulled[i] * float64(min(keys, size)) / float64(size)
		keys -= size
	}
	return pulled
}

// UntrainedRanges returns the ranges with the buffers and the frozen tensors of a user's model. A lossy run.wire must not
// apply to them: they may hold counts or positions, and no later gradient would correct the rounding.
func (p *Plan) UntrainedRanges() (ids []param.RangeID) {
	if p.Job.Model.Module == nil {
		return nil
	}
	trained := 0
	for _, s := range kind.Sections(p.Job.Model.Module) {
		if s.Role == usermodel.Parameter {
			trained += s.Keys()
		}
	}
	for id, r := range p.Ranges {
		if r.Lo >= param.Key(trained) {
			ids = append(ids, param.RangeID(id))
		}
	}
	return ids
}

// traffic is Plan.BatchKeys for a user's model.
func (loads sectionLoads) traffic() (keys float64) {
	for _, l := range loads {
		keys += l.traffic
	}
	return keys
}
