package selfcheck

import (
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"sort"

	"parley/internal/diagnostics/related"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// The codes of the warnings that the held-out rows are not as new to the model as later ones will be.
const RelatedRows, RepeatedRows = "related_rows", "repeated_rows"

// OfHoldout returns the warnings that a job's validation is too kind, because of rows that give each other's label
// away, or that model.init was fitted to. The sketch of the training rows is for a later warm start. t may be nil.
func OfHoldout(j *job.Job, train *plan.Manifest, t *feature.Transform,
	sample *scaling.Sample) (*related.Sketch, []param.Warning) {
	if !j.Model.About().Supervised() || j.IsStream() || sample.Expanded {
		return nil, nil
	}
	var all []param.Warning
	if j.Data.Holdout > 0 && j.Data.Split == nil {
		all = relatedRows(sample, t.Spans(), j.Model.RowLoss().Labels, train.Sparse,
			min(1, float64(sample.Rows.Rows())/float64(train.Rows)))
	}
	names := columnNames(t, sample.Columns)
	trained := rowHashes(sample.Rows, names)
	// A linear model with many rows for each weight hardly fits its own rows better than others.
	memorizes := !j.Model.About().IsConvex() || 20*sample.Columns > train.Rows
	if earlier, _ := feature.UnpackEarlier(j.Data.Earlier); earlier != nil && memorizes { // the fit has checked it
		validates := j.Model.ChoosesEpochs() && j.Run.Stop == nil && j.Refitted == nil
		if earlier.Rows.Knows(rowHashes(&sample.HeldOut, names)) || validates && earlier.Rows.Knows(trained) {
			all = append(all, WarnOfRepeats())
		}
	}
	return related.NewSketch(trained), all
}

// AboutHoldout returns those of some warnings that OfHoldout gives.
func AboutHoldout(all []param.Warning) []param.Warning {
	return slices.DeleteFunc(slices.Clone(all), func(w param.Warning) bool {
		return w.Code != RelatedRows && w.Code != RepeatedRows
	})
}

// WarnOfRepeats returns the warning RepeatedRows.
func WarnOfRepeats() param.Warning {
	return param.Warningf(RepeatedRows, "model.init was fitted to many rows of this data, so the holdout metrics and "+
		"prediction intervals may be far too good, and validation may stop the training at the wrong point: judge by rows "+
		"that neither job has trained on, with data.test and run.stop, or train without model.init")
}

// columnNames returns the hash of each column's name, which unlike its number survives a warm start. Columns are left
// to their numbers if they have no names, or so many that this would take long.
func columnNames(t *feature.Transform, columns int64) (names []uint64) {
	if t != nil && columns <= 1<<20 {
		t.EachName(func(name []byte) { names = append(names, uint64(crc32.ChecksumIEEE(name))) })
	}
	return names
}

// rowHashes returns a hash of the label and the features of each row that has a weight.
func rowHashes(rows *batch.CSR, names []uint64) (hashes []uint32) {
	for row, label := range rows.Labels {
		hash := linalg.Mix(uint64(math.Float32bits(label)))
		for at := rows.Offsets[row]; at < rows.Offsets[row+1]; at++ {
			name := uint64(rows.Columns[at])
			if name < uint64(len(names)) {
				name = names[name]
			}
			hash += cellHash(name, rows.Values[at])
		}
		if batch.Weight(rows.Weights, row) > 0 {
			hashes = append(hashes, uint32(hash))
		}
	}
	return hashes
}

func cellHash(column uint64, value float32) uint64 {
	return linalg.Mix(column ^ uint64(math.Float32bits(value))<<32)
}

// relatedRows warns of groups or copies in a sample that has the share rate of the rows.
func relatedRows(sample *scaling.Sample, spans []feature.Span, labels objective.LabelType,
	sparse bool, rate float64) []param.Warning {
	const alike = 0.9
	t, inputs, values := cellsOf(sample, spans)
	t.Rate, t.NearRate = rate*float64(len(values))/float64(max(1, sample.Rows.Rows())), 1
	warn := func(cause, remedy string) []param.Warning {
		return []param.Warning{param.Warningf(RelatedRows, "%s, so the score of a random holdout is too good, unless the "+
			"model will meet the same ones again: %s", cause, remedy)}
	}
	for _, span := range spans {
		at := slices.Index(inputs, span.Column)
		if !span.OneHot || span.Order != nil || span.End-span.First < 20 || at < 0 {
			continue
		}
		remedy := "hold out whole groups with data.split.group=" + span.Column
		switch r := related.GroupBy(t.Columns[at]).Relate(values, labels.AreClasses(), t.Rate); {
		case r.Compete:
			return warn(fmt.Sprintf("the rows of one %s have labels that exclude each other", span.Column), remedy)
		case r.Small && r.Agreement >= alike:
			return warn(fmt.Sprintf("the rows of one %s have nearly the same label", span.Column), remedy)
		}
	}
	copies := t.Copies()
	if copies == nil {
		return nil
	}
	remedy := "list the columns in which they are equal in data.split.copies"
	if sparse {
		remedy = "remove the copies, or validate on unrelated rows with data.test"
	}
	return warn("many rows have copies with the same label, far more than chance allows", remedy)
}

// cellsOf turns the first rows of a sample back into a table. Its first columns are the inputs that it returns. The
// features of further inputs, and terms and hashed or sparse features, are merged into a few more columns. Crosses are
// left out, since they only repeat their inputs.
func cellsOf(sample *scaling.Sample, spans []feature.Span) (t related.Table, inputs []string, labels []float64) {
	const mostRows, mostInputs, merged = 1 << 15, 56, 8
	places, end := make([]int, len(spans)), int64(0)
	for i, span := range spans {
		if (span.Numeric || span.OneHot) && len(inputs) < mostInputs && !slices.Contains(inputs, span.Column) {
			inputs = append(inputs, span.Column)
		}
		if places[i], end = slices.Index(inputs, span.Column), int64(span.End); !span.Numeric && !span.OneHot {
			places[i] = -1
		} else if places[i] < 0 {
			places[i] = mostInputs + i%merged
		}
	}
	rows, cells := sample.Rows, make([]uint32, len(inputs)+merged)
	t.Columns = make([][]uint32, len(cells))
	for row := 0; row < rows.Rows() && len(labels) < mostRows; row++ {
		if batch.Weight(rows.Weights, row) == 0 {
			continue
		}
		clear(cells)
		for at := rows.Offsets[row]; at < rows.Offsets[row+1]; at++ {
			column := rows.Columns[at]
			// Neighboring sparse features are often the values of one category, so they share a column.
			place := len(inputs) + int(min(merged-1, (int64(column)-end)*merged/max(1, sample.Columns-end)))
			if i := sort.Search(len(spans), func(i int) bool { return spans[i].End > column }); i < len(spans) {
				place = places[i]
			}
			if place >= 0 {
				cells[place] += uint32(cellHash(uint64(column), rows.Values[at]))
			}
		}
		for i, cell := range cells {
			t.Columns[i] = append(t.Columns[i], cell)
		}
		t.Labels, t.Positions = append(t.Labels, math.Float32bits(rows.Labels[row])), append(t.Positions, int64(row))
		labels = append(labels, float64(rows.Labels[row]))
	}
	return t, inputs, labels
}
