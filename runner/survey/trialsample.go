package survey

import (
	"cmp"
	"slices"

	"parley/datashard/format/csv"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/feature/profile"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// These bound the sample on which variants are tried, and so the time and the memory of the choice.
const trialRows, trialCells, trialBytes, trialOutputs = 1 << 16, 6_000_000, 64 << 20, 1 << 18

// cellWork is about the nanoseconds that it takes to print, hash or sort a cell of a sample.
const cellWork = 50

// trialRows returns the size of the sample for trials, which has whole cells.
func (s *Survey) trialRows() int64 {
	return max(1, min(trialRows, trialCells/int64(max(len(s.positions), 1)), trialBytes/(1+s.Bytes/s.Rows)))
}

// trialSample is a sample of the rows that a job trains on.
type trialSample struct {
	survey *Survey
	rows   []int   // indexes into survey.trials; a counted row may occur several times
	counts string  // the column of counts, if the job has one
	scale  float64 // the number of training rows that each of rows stands for
}

// trialSample returns the sampled rows that a job does not hold out, so that its holdout score stays that of new rows
// whatever is chosen. Counted rows become single ones.
func (s *Survey) trialSample(j *job.Job, outputs int) *trialSample {
	positions := s.trials.Positions()
	t, data := &trialSample{survey: s, rows: buffer.Sequence[int](len(positions))}, &j.Data
	if data.Split != nil {
		t.followSplit(data)
	}
	counts, total := slices.Repeat([]int64{1}, len(t.rows)), int64(0)
	if data.Weight.AreCounts() {
		t.counts = data.Weight.Column
		for i, weight := range t.column(t.counts).Numbers {
			counts[i] = batch.Count(weight)
		}
	}
	for i, row := range t.rows {
		if data.Split == nil && !s.IsSample() { // an excerpt does not know the numbers of its rows
			counts[i] -= plan.HeldOutCount(positions[row], counts[i], s.Rows, data.Holdout, data.Fold)
		}
		total += counts[i]
	}
	// Each single row is kept with the probability 1/step, by rounding its row's share at random.
	step := max(1, float64(total)/float64(min(max(trialRows, len(positions)), 1+trialOutputs/outputs)))
	var kept []int
	for i, row := range t.rows {
		chance := float64(float64(linalg.Mix(uint64(row))>>40) / (1 << 24))
		kept = append(kept, slices.Repeat([]int{row}, int(float64(counts[i])/step+chance))...)
	}
	t.rows, t.scale = kept, s.scale*step*float64(s.trials.Seen)/float64(len(positions))
	return t
}

// followSplit orders the rows by the sort keys of data.split, and removes those that the job will not train on. The
// exact boundary is not known before the job has run, so a margin around it is removed too.
func (t *trialSample) followSplit(data *job.Data) {
	const margin = 0.01
	folds, cells := new(plan.Folds), &table.Batch{Rows: len(t.rows)}
	for _, name := range data.Split.Columns() {
		c, column := t.survey.column(name), table.Column{Kind: table.Text}
		if c == nil { // the job reports that
			t.rows = nil
			return
		}
		if data.Split.ByTime() {
			folds.By, folds.Reading = "time", cmp.Or(data.Read[c.Name], string(c.reading))
		}
		for _, text := range t.survey.trials.Column(c.position, t.rows, cell.Undecided).Texts {
			column.AddText([]byte(cmp.Or(text, "NA")))
		}
		cells.Columns = append(cells.Columns, column)
	}
	keys := datastats.NewSplitKeys(&fitting.Spec{Missing: data.Missing}, folds)
	keys.Read(cells)
	slices.SortStableFunc(t.rows, func(a, b int) int { return cmp.Compare(keys.Keys[a], keys.Keys[b]) })
	if data.Holdout == 0 {
		return
	}
	keyAt := func(fold int, margin float64) uint64 {
		share := float64(float64(fold)*data.Holdout) + margin
		return keys.Keys[t.rows[min(max(int(share*float64(len(t.rows))), 0), len(t.rows)-1)]]
	}
	least, most := keyAt(data.Fold, -margin), keyAt(data.Fold+1, margin)
	if folds.ByTime() { // rows that are later than the held-out ones are not used either
		least = 0
	}
	t.rows = slices.DeleteFunc(t.rows, func(row int) bool { return least <= keys.Keys[row] && keys.Keys[row] <= most })
}

// column returns the column with a name, or nil.
func (s *Survey) column(name string) *Column {
	if i, ok := s.positions[name]; ok {
		return &s.Columns[i]
	}
	return nil
}

// column returns the values of a column in the rows of the sample, or none if there is no such column.
func (t *trialSample) column(name string) profile.Cells {
	c := t.survey.column(name)
	if c == nil {
		return profile.Cells{}
	}
	return t.survey.trials.Column(c.position, t.rows, c.reading)
}

// csv returns the sample as the text of a csv file.
func (t *trialSample) csv() []byte {
	const spanRows = 1024
	appendLine := func(text []byte, cellOf func(c *Column) string) []byte {
		for i := range t.survey.Columns {
			cell := cellOf(&t.survey.Columns[i])
			text = append(csv.AppendCell(text, []byte(cell), ',', cell == ""), ',')
		}
		text[len(text)-1] = '\n'
		return text
	}
	spans := slices.Collect(slices.Chunk(t.rows, spanRows))
	lines := parallel.Map(spans, cellWork*len(t.survey.Columns)*len(t.rows), func(rows []int) (text []byte) {
		for _, row := range rows {
			text = appendLine(text, func(c *Column) string {
				if t.counts != "" && c.Name == t.counts {
					return "1"
				}
				return t.survey.trials.Cell(row, c.position)
			})
		}
		return text
	})
	header := appendLine(nil, func(c *Column) string { return c.Name })
	return slices.Concat(slices.Insert(lines, 0, header)...)
}
