package fitting

import (
	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/rows/dictionary"
)

// chooseCategories gives a column to each category that occurs at least minCount times. It neither copies nor merges
// the runs of a feature with one part: the list of categories refers to them.
func chooseCategories(b *feature.State, d *categoryCounts, parts int, minCount int64) {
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
		b.Values = feature.MergedCategories(list)
		b.MostFrequent = func() string { // among equally frequent ones, that with the least key
			names, _ := d.mostFrequent(1, func([]byte) bool { return true })
			return names[0]
		}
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

// sortByParts returns the combinations of a run that occur at least minCount times, as tuples. The keys under which
// they were counted begin each part with its length, so they are in another order than the columns.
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
