package fitting

import (
	"parley/internal/feature"
	"parley/internal/linalg/parallel"
)

// Frequencies returns up to top values of each input that has a dictionary in t, the result of Finish. Values of more
// than longest bytes are left out.
func (f *Fit) Frequencies(t *feature.Transform, top, longest int) (all []feature.Frequencies) {
	def := t.Definition()
	features, counts := def.DictionaryFeatures(), f.features.dictionaries()
	var columns []*categoryCounts
	for _, in := range t.Inputs() {
		i, ok := features[in.Name]
		if !ok || in.Type != "category" {
			continue
		}
		if d := counts[def.Config.Features[i].Name()]; d != nil && d.named() > 0 {
			all, columns = append(all, feature.Frequencies{Name: in.Name}), append(columns, d)
		}
	}
	parallel.Do(len(all), t.Layout().CategoryWork(), func(i int) {
		all[i] = columns[i].frequencies(all[i].Name, top, longest)
	})
	return all
}

func (d *categoryCounts) frequencies(name string, top, longest int) feature.Frequencies {
	out := feature.Frequencies{Name: name, Rows: d.tally().Rows, Missing: d.rowsOf([]byte(feature.MissingCategory))}
	eligible := func(value []byte) bool { return len(value) <= longest && string(value) != feature.MissingCategory }
	out.Values, out.Counts = d.mostFrequent(top, eligible)
	return out
}
