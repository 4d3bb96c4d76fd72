package selfcheck

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"parley/internal/diagnostics/related"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// RepeatedRows is the code of the warning that model.init was fitted to rows of the job.
const RepeatedRows = "repeated_rows"

// Holdout is what a sample shows about the validation of a job.
type Holdout struct {
	// Trained is the sketch of the training rows, for a later warm start.
	Trained *related.Sketch
	// Learned is nil unless some held-out rows must not be measured.
	Learned  *plan.LearnedRows
	Warnings []param.Warning
}

// AddTo adds h to what else has been found in the sample.
func (h Holdout) AddTo(found *plan.SampleStatistics) {
	found.Warnings = append(found.Warnings, h.Warnings...)
	found.Rows = h.Trained
	found.Learned = h.Learned
}

// OfHoldout checks whether a job's validation is too kind, because of rows that give each other's label away, or that
// model.init was fitted to. t may be nil.
func OfHoldout(j *job.Job, train *plan.Manifest, t *feature.Transform, sample *scaling.Sample) (h Holdout) {
	about := j.Model.About()
	if !about.Supervised() && !about.RunsCode || j.IsStream() || j.Candidate || sample.Expanded {
		return h
	}
	if about.Supervised() && j.Data.Holdout > 0 && j.Data.Split == nil {
		h.Warnings = relatedRows(j, sample, t.Layout().Spans(), train.Sparse,
			min(1, float64(sample.Rows.Rows())/float64(train.Rows)))
	}
	hashesOf := RowHasher(t, sample.Columns)
	trained := hashesOf(sample.Rows)
	h.Trained = related.NewSketch(trained)
	earlier, _ := feature.UnpackEarlier(j.Data.Earlier) // the fit has checked it
	if earlier == nil {
		return h
	}
	// A linear model with many rows for each weight hardly fits its own rows better than others.
	memorizes := !about.IsConvex() || 20*sample.Columns > train.Rows
	held := hashesOf(&sample.HeldOut)
	if memorizes && earlier.Rows.Knows(held) {
		h.Learned = findLearned(earlier.Rows, placed(trained, sample.Rows, sample.Positions),
			placed(held, &sample.HeldOut, sample.HeldOutPositions))
		if h.Learned == nil {
			h.Warnings = append(h.Warnings, param.Warningf(holdoutIsKnown, "model.init was fitted to many of the held-out "+
				"rows, and too few others can be told from these to measure the model on: retrain on all rows with "+
				"model.start_from in its place, give the job only the new rows, or set data.holdout=null"))
			return h
		}
	}
	validates := j.Model.ChoosesEpochs() && j.Run.Stop == nil && j.Refitted == nil
	// The samples of two large jobs have too few rows in common, even if the jobs have the same ones.
	large := train.Rows > 4*int64(len(trained))
	repeats := earlier.Rows.Knows(trained) || large && sharePartitions(earlier.Partitions, j, train.Window)
	switch {
	case memorizes && validates && repeats && h.Learned == nil:
		h.Warnings = append(h.Warnings, WarnOfRepeats())
	case repeats && j.Refitted == nil:
		h.Warnings = append(h.Warnings, param.Warningf(RepeatedRows, "model.init has already learned from many of these "+
			"rows, so they count twice and the new ones change little: give the job only the new rows, or retrain on all "+
			"rows with model.start_from in place of model.init"))
	}
	return h
}

// AboutHoldout returns those of some warnings that OfHoldout gives.
func AboutHoldout(all []param.Warning) []param.Warning {
	return slices.DeleteFunc(slices.Clone(all), func(w param.Warning) bool {
		return w.Code != related.RelatedRows && w.Code != related.DriftingRows && w.Code != RepeatedRows
	})
}

// WarnOfRepeats returns the warning RepeatedRows.
func WarnOfRepeats() param.Warning {
	return param.Warningf(RepeatedRows, "model.init was fitted to many rows of this data, so the holdout metrics and "+
		"prediction intervals may be far too good, and validation may stop the training at the wrong point: judge by rows "+
		"that neither job has trained on, with data.test and run.stop, or retrain on all rows with "+
		"model.start_from in place of model.init")
}

// relatedRows warns of groups, drift or copies in a sample that has the share rate of the rows.
func relatedRows(j *job.Job, sample *scaling.Sample, spans []feature.Span, sparse bool, rate float64) []param.Warning {
	t, inputs, g := findGap(j, sample, spans, rate)
	if g != nil && (g.GivesAway || g.Matters && !j.Model.About().LearnsIDs) {
		key := buffer.Gather(nil, inputs, g.Columns)
		// The parts of a date may name a day together with a store, but by themselves they are only a season.
		isBlurred := func(in input) bool { return !in.exact && !(in.dated && len(key) > 1) }
		if names := buffer.Map(key, func(in input) string { return in.name }); !slices.ContainsFunc(key, isBlurred) {
			return []param.Warning{g.Warning(names, names)}
		}
	}
	if t.Copies() == nil {
		return nil
	}
	remedy := "list the columns in which they are equal in data.split.copies"
	if sparse {
		remedy = "remove the copies, or validate on unrelated rows with data.test"
	}
	return []param.Warning{param.Warningf(related.RelatedRows, "many rows have copies with the same label, far more than "+
		"chance allows, so the score of a random holdout is too good, unless the model will meet the same ones again: %s",
		remedy)}
}

// findGap returns a sample as a table, and the groups or periods in it on whose new values a model does worse, or nil.
// rate is the share of the rows that the sample has.
func findGap(j *job.Job, sample *scaling.Sample, spans []feature.Span,
	rate float64) (related.Table, []input, *related.Gap) {
	t, inputs, labels := cellsOf(sample, spans)
	t.Rate, t.NearRate = rate*float64(len(labels))/float64(max(1, sample.Rows.Rows())), 1
	rows := related.Sample{Labels: labels, Classes: j.Model.RowLoss().Labels.AreClasses(), Rate: t.Rate}
	for i := range inputs {
		rows.Columns = append(rows.Columns, inputs[i].Column)
	}
	return t, inputs, rows.Gap()
}

// DriftingColumn returns the column by which the rows of a sample are sorted and drift, such as the number of a day, or
// "". rows is the number of rows in the data.
func DriftingColumn(j *job.Job, sample *scaling.Sample, spans []feature.Span, rows int64) string {
	_, inputs, g := findGap(j, sample, spans, min(1, float64(sample.Rows.Rows())/float64(rows)))
	if g == nil || !g.Drift {
		return ""
	}
	return inputs[g.Columns[0]].name
}

// input is a column of the data, as far as its features show it.
type input struct {
	related.Column
	name  string
	exact bool // the features are more than bins or parts of a time, by which no job can split
	dated bool
}

// cellsOf turns the first rows of a sample back into a table, in the order of the data. Its first columns are the inputs
// that it returns. The features of further inputs, and terms and hashed or sparse features, are merged into a few more
// columns. Crosses are left out, since they only repeat their inputs.
func cellsOf(sample *scaling.Sample, spans []feature.Span) (t related.Table, inputs []input, labels []float64) {
	const mostRows, mostInputs, merged = 1 << 15, 56, 8
	rows := sample.Rows
	order := slices.DeleteFunc(buffer.Sequence[int](rows.Rows()), func(row int) bool { return batch.Weight(rows.Weights, row) == 0 })
	order = order[:min(len(order), mostRows)]
	if len(sample.Positions) == rows.Rows() {
		slices.SortFunc(order, func(a, b int) int { return cmp.Compare(sample.Positions[a], sample.Positions[b]) })
	}
	var names []string
	places, end := make([]int, len(spans)), int64(0)
	for i, span := range spans {
		if places[i], end = -1, int64(span.End); !span.Numeric && !span.OneHot {
			continue
		}
		name := span.Inputs[0]
		if len(names) < mostInputs && !slices.Contains(names, name) {
			names, inputs = append(names, name), append(inputs, input{Column: related.Column{Categorical: true}, name: name})
		}
		if places[i] = slices.Index(names, name); places[i] < 0 {
			places[i] = mostInputs + i%merged
			continue
		}
		in := &inputs[places[i]]
		in.exact, in.dated = in.exact || span.Numeric || span.Order == nil, in.dated || span.Time
		if span.Numeric {
			in.Categorical, in.Numbers = false, slices.Repeat([]float64{span.Raw(0)}, len(order))
		}
	}
	t.Columns = buffer.Map(make([]int, len(inputs)+merged), func(int) []uint32 { return make([]uint32, len(order)) })
	for i, row := range order {
		s := -1
		for at := rows.Offsets[row]; at < rows.Offsets[row+1]; at++ {
			column := rows.Columns[at]
			var place int
			if s = spanOf(spans, column, s+1); s == len(spans) {
				// Neighboring sparse features are often the values of one category, so they share a column.
				place = len(inputs) + int(min(merged-1, (int64(column)-end)*merged/max(1, sample.Columns-end)))
			} else if place = places[s]; spans[s].Numeric && place < len(inputs) && column == spans[s].First {
				inputs[place].Numbers[i] = spans[s].Raw(rows.Values[at])
			}
			if place >= 0 {
				t.Columns[place][i] += uint32(cellHash(uint64(column), rows.Values[at]))
			}
		}
		t.Labels, t.Positions = append(t.Labels, math.Float32bits(rows.Labels[row])), append(t.Positions, int64(row))
		labels = append(labels, float64(rows.Labels[row]))
	}
	for i := range inputs {
		inputs[i].Cells = t.Columns[i]
	}
	return t, inputs, labels
}

// spanOf returns the index of the span with a column, or len(spans) if it follows them all. Most rows have a value in
// each span, so a guess usually saves the search.
func spanOf(spans []feature.Span, column uint32, guess int) int {
	if guess < len(spans) && spans[guess].First <= column && column < spans[guess].End {
		return guess
	}
	return sort.Search(len(spans), func(s int) bool { return spans[s].End > column })
}
