package fitting

import (
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// UnreadNotations warns of the inferred columns that have become categorical, although they look like numbers, times or
// lists. given is the job's data.read.
func (f *Fit) UnreadNotations(given map[string]cell.Reading) (all []param.Warning) {
	const most = 10
	for i, name := range f.plan.config.Auto {
		// Unread times and numbers are often unique, and so are taken for ids.
		isID := f.reading(name) == cell.AsIgnored && f.Findings().Reasons[name] != "" &&
			!slices.Contains(f.plan.spec.PartitionKeys, name)
		if len(all) == most || given[name] != cell.Undecided || f.plan.spec.Kinds[name] == cell.OfLevels ||
			f.reading(name) != cell.AsCategory && !isID {
			continue
		}
		why := coltype.WhyPatterned(name, f.features.auto[i].values.sample())
		if why == "" && f.columns.Columns[f.plan.index.Of(name)].MayHideMeasurements() {
			why = fmt.Sprintf("column %s has many different numbers beside other values, so each is a category: "+
				"data.read.%[1]s=number with data.unreadable=missing reads them as numbers; data.read.%[1]s=category "+
				"confirms that they are names", name)
		}
		if why != "" {
			all = append(all, param.Warning{Code: "unread_notation", Message: why})
		}
	}
	return all
}

// sample returns the most frequent categories, sorted. Partitions keep these by name (see namedValues), so the sample
// does not depend on how the categories were counted.
func (d *categoryCounts) sample() []string {
	names, _ := d.mostFrequent(namedValues/2, func([]byte) bool { return true })
	names = slices.DeleteFunc(names, func(name string) bool { return name == feature.MissingCategory })
	slices.Sort(names)
	return names
}
