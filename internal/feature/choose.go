package feature

import (
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/rows/dictionary"
)

// choose gives a column to each category that occurs at least minCount times. It neither copies nor merges the runs of a
// feature with one part: the list of categories refers to them.
func (b *fittedFeature) choose(d *categoryCounts, parts int, minCount int64) {
	list := &dictionary.Merged{Runs: d.allRuns(), MinCount: minCount, Tuples: parts > 1}
	totals := make([]dictionary.Totals, len(list.Runs))
	const nanosecondsPerName = 20
	parallel.Do(len(list.Runs), nanosecondsPerName*parts*d.named(), func(i int) {
		if list.Tuples {
			list.Runs[i], totals[i] = sortByParts(list.Runs[i], parts, minCount)
		} else {
			totals[i] = totalsOf(list.Runs[i], minCount)
		}
	})
	for _, t := range totals {
		list.Merge(t)
	}
	b.Other = b.Other || list.Names/parts < d.distinct()
	if list.Names > 0 {
		b.Values = mergedCategories(list)
		b.counts = d
	}
}

// totalsOf measures the keys of a run that occur at least minCount times.
func totalsOf(run dictionary.StoredRun, minCount int64) (totals dictionary.Totals) {
	for name, n := range run.All {
		if n >= minCount {
			totals.Add(name)
		}
	}
	return totals
}

// sortByParts returns the combinations of a run that occur at least minCount times, as tuples. The keys under which they
// were counted begin each part with its length, so they are in another order than the columns.
func sortByParts(run dictionary.StoredRun, parts int, minCount int64) (_ dictionary.StoredRun, totals dictionary.Totals) {
	var tuples dictionary.List
	var counts []int64
	var tuple, part []byte
	for rest, n := range run.All {
		if n < minCount {
			continue
		}
		tuple = tuple[:0]
		for range parts {
			part, rest, _ = cutPart(rest)
			totals.Add(part)
			tuple = dictionary.AppendToTuple(tuple, part)
		}
		tuples.Append(tuple)
		counts = append(counts, n)
	}
	return tuples.Run(buffer.Sequence[uint64](len(counts)), counts).Store(), totals
}

// mostFrequent returns the position of the most frequent category, from 1, or 0 if there is none. Among equally frequent
// ones it takes that with the least key.
func (b *fittedFeature) mostFrequent() int {
	if b.counts == nil {
		return 0
	}
	names, _ := b.counts.mostFrequent(1, func([]byte) bool { return true })
	return 1 + b.index().names.Find([]byte(names[0]))
}
