package evaluate

// This file looks for broken columns in the training rows that are new since the current version. Metrics do not show
// them: the candidate has learned from the same fault, and so copes with it better than the current version.

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"reflect"
	"slices"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/storage/partition"
	"parley/predict/offline"
)

const (
	// mostFileRuns bounds the runs of new files that are read again. The last ones are taken.
	mostFileRuns = 64
	// sampledRows is about the most rows that are read of a run, which gives its deciles to within a percent.
	sampledRows = 1 << 14
	// minEmptyRows is the fewest rows without a value that make a column empty.
	minEmptyRows = 20
)

// fileRun is some consecutive files of the training data.
type fileRun struct {
	first, end int
	rows       offline.Unit
	// place names the rows in a message. Runs with the same place are judged together.
	place string
}

// learnedFiles reports for each file whether a model was trained on it as it is now. If all of several files seem
// rewritten, the job reads other columns than the model's did, so their contents cannot be compared.
func learnedFiles(train *plan.Manifest, m *artifact.Model) []bool {
	isNamed := make([]bool, len(train.Files))
	isUnchanged := make([]bool, len(train.Files))
	named := 0
	for i, f := range train.Files {
		if at := slices.Index(m.TrainedFiles, f.Fingerprint()); at >= 0 {
			named++
			isNamed[i] = true
			isUnchanged[i] = at >= len(m.TrainedContents) || m.TrainedContents[at] == f.Content()
		}
	}
	if named > 1 && !slices.Contains(isUnchanged, true) {
		return isNamed
	}
	return isUnchanged
}

// newFiles returns the files that a model was not trained on. Each partition of a time is a place of its own, so that a
// broken day does not hide among later ones. Other partitions, such as shops, may well differ from the whole.
func newFiles(train *plan.Manifest, m *artifact.Model) (runs []fileRun) {
	var row int64
	isLearned := learnedFiles(train, m)
	for i, f := range train.Files {
		row += f.Rows
		isListed := len(train.Files)-i <= plan.MostTrainedFiles // or else the model does not tell
		if f.Rows == 0 || !isListed || isLearned[i] {
			continue
		}
		place := cmp.Or(timePartitionOf(train, f), "the new rows")
		if n := len(runs); n == 0 || runs[n-1].end != i || runs[n-1].place != place {
			runs = append(runs, fileRun{first: i, rows: offline.Unit{First: row - f.Rows}, place: place})
		}
		last := &runs[len(runs)-1]
		last.end = i + 1
		last.rows.Rows += f.Rows
	}
	return runs
}

// timePartitionOf returns the partition of a file as KEY=VALUE, or "" unless the window is one of times.
func timePartitionOf(train *plan.Manifest, f plan.File) string {
	if w := train.Window; w != nil {
		if value, _ := partition.PathOf(f.Path).Value(w.Key); partition.IsTime(value) {
			return w.Key + "=" + value
		}
	}
	return ""
}

// hasLearnedFrom reports whether a model was trained on some file of a partition of times.
func hasLearnedFrom(train *plan.Manifest, m *artifact.Model, place string) bool {
	for i, isLearned := range learnedFiles(train, m) {
		if isLearned && timePartitionOf(train, train.Files[i]) == place {
			return true
		}
	}
	return false
}

// lastLearnedFile returns the last file with rows that a model was trained on, if the data still has one.
func lastLearnedFile(train *plan.Manifest, m *artifact.Model) (run fileRun, found bool) {
	var row int64
	isLearned := learnedFiles(train, m)
	for i, f := range train.Files {
		if f.Rows > 0 && isLearned[i] {
			run = fileRun{first: i, end: i + 1, rows: offline.Unit{First: row, Rows: f.Rows}}
		}
		row += f.Rows
	}
	return run, run.end > 0
}

// inputSample has the values of some rows, as the current version reads them.
type inputSample struct {
	rows    int64
	bad     int64
	numbers map[string][]float64
	lacking map[string]int64 // as in offline.Batch
	labels  []float64        // are all alike unless Gate.comparesLabels
}

func newInputSample() *inputSample {
	return &inputSample{numbers: map[string][]float64{}, lacking: map[string]int64{}}
}

// readSpread reads batches that are spread evenly over some rows of a dataset, and have about wanted rows of its subset.
func readSpread(ctx context.Context, d *offline.Dataset, rows offline.Unit, wanted int64,
	each func(*offline.Batch) error) error {
	d.MaxBadRows = math.MaxInt64 // the job has applied data.quality
	var units []offline.Unit
	for _, u := range offline.Units(rows.Rows, offline.BatchRows) {
		u.First += rows.First
		if d.Reads(u.First, u.Rows) {
			units = append(units, u)
		}
	}
	n := min(len(units), 1+int(int64(len(units))*wanted/max(1, min(rows.Rows, d.ReadRows()))))
	for i := range n {
		if _, err := d.Read(ctx, units[i*len(units)/n], each); err != nil {
			return err
		}
	}
	return nil
}

func (s *inputSample) add(b *offline.Batch) error {
	s.rows += int64(b.Features.Rows())
	s.bad += int64(len(b.Bad))
	for name, n := range b.Lacking {
		s.lacking[name] += n
	}
	for row, label := range b.Features.Labels {
		if b.BadRow(row) == nil {
			s.labels = append(s.labels, float64(label))
		}
	}
	for _, in := range b.Inputs {
		if in.Type != "number" {
			continue
		}
		for row, state := range in.States {
			hasValue := state != feature.MissingValue && state != feature.IgnoredValue
			if hasValue && b.BadRow(row) == nil && linalg.FiniteScalar(in.Numbers[row]) {
				s.numbers[in.Name] = append(s.numbers[in.Name], in.Numbers[row])
			}
		}
	}
	return nil
}

// change says what has happened to an input, or returns "". column is its histogram in training, or the zero value.
// earlier is the sample of a file that the current version has learned.
func (s *inputSample) change(in feature.Input, column *drift.Column, earlier *inputSample) string {
	if s.rows-s.bad >= minEmptyRows && s.lacking[in.Name] == s.rows && !in.Rare && column.IsRarelyMissing() {
		return "is empty"
	}
	return column.ChangeOfUnit(s.numbers[in.Name], earlier.numbers[in.Name])
}

// changedInputs describes each input of both models that is empty in some new rows, or has another unit there, and
// likewise the label. The column of data.split.time is not among them, since it is meant to move on.
func (g Gate) changedInputs(ctx context.Context) (map[string]string, error) {
	inputs, err := g.commonInputs()
	if err != nil || len(inputs) == 0 && !g.comparesLabels() {
		return nil, err
	}
	samples, err := g.sampleNewRows(ctx)
	earlier := newInputSample()
	if run, found := lastLearnedFile(g.Manifest, g.Current.Stored); found && err == nil && len(samples) > 0 {
		err = g.sampleFiles(ctx, run, earlier)
	}
	if param.KindOf(err) == param.Invalid { // the current version cannot read them, which the comparison reports
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	columns := map[string]drift.Column{}
	text, _ := g.Current.Stored.Read(artifact.BaselineFile) // the file is optional
	if baseline, err := drift.Decode(text); err == nil {
		for _, c := range baseline.Columns {
			columns[c.Name] = c
		}
	}
	changed := map[string]string{}
	for _, place := range slices.Sorted(maps.Keys(samples)) {
		note := func(column, change string) {
			if change != "" && changed[column] == "" {
				changed[column] = "in " + place + " it " + change
			}
		}
		for _, in := range inputs {
			note(in.Name, samples[place].change(in, new(columns[in.Name]), earlier))
		}
		// The late rows of a day may well have one class, as conversions do that arrive after their clicks.
		isLateClass := len(g.Current.Stored.Labels) > 0 && hasLearnedFrom(g.Manifest, g.Current.Stored, place)
		if g.comparesLabels() && !isLateClass {
			note(g.labelName(), g.changeOfLabels(samples[place].labels, earlier.labels))
		}
	}
	return changed, nil
}

// comparesLabels reports whether both models have the same label for each row.
func (g Gate) comparesLabels() bool {
	own, other := g.Candidate.Job, g.Current.Job
	return own.MeasuresSignal() && other.MeasuresSignal() && reflect.DeepEqual(own.Data.Label, other.Data.Label)
}

// labelName returns the name of the label's column, if the job has given it.
func (g Gate) labelName() string {
	if label := g.Current.Job.Data.Label; label != nil && label.Column != "" {
		return label.Column
	}
	return "label"
}

// changeOfLabels is drift.ChangeOfLabels for labels as the current version reads them.
func (g Gate) changeOfLabels(labels, earlier []float64) string {
	m := g.Current.Stored
	original := func(label float64) float64 { return label + m.LabelOffset }
	return drift.ChangeOfLabels(buffer.Map(labels, original), buffer.Map(earlier, original), len(m.Labels) == 0)
}

// commonInputs returns the inputs that changedInputs checks.
func (g Gate) commonInputs() ([]feature.Input, error) {
	if !g.Current.Job.Model.About().MeasuresDrift() {
		return nil, nil
	}
	own, err := g.Candidate.Stored.UnindexedTransform()
	if err != nil || own == nil {
		return nil, err
	}
	other, err := g.Current.Stored.UnindexedTransform()
	if err != nil || other == nil {
		return nil, err
	}
	isRead := map[string]bool{}
	for _, in := range own.Inputs() {
		isRead[in.Name] = true
	}
	if split := g.Candidate.Job.Data.Split; split.ByTime() {
		delete(isRead, split.Time)
	}
	isLeftOut := func(in feature.Input) bool { return !in.MakesFeatures() || !isRead[in.Name] }
	return slices.DeleteFunc(other.Inputs(), isLeftOut), nil
}

// sampleNewRows returns a sample for each place of the new files. A file that has grown is new as a whole, so there is
// also one of the latest rows, if these are held out and are a small part of the new files.
func (g Gate) sampleNewRows(ctx context.Context) (map[string]*inputSample, error) {
	runs := newFiles(g.Manifest, g.Current.Stored)
	samples := map[string]*inputSample{}
	var rows int64
	for _, run := range runs[max(0, len(runs)-mostFileRuns):] {
		if samples[run.place] == nil {
			samples[run.place] = newInputSample()
		}
		if err := g.sampleFiles(ctx, run, samples[run.place]); err != nil {
			return nil, err
		}
		rows = max(rows, run.rows.Rows)
	}
	if folds := g.Manifest.Folds; g.Holdout == nil || folds == nil || !folds.ByTime() || rows < 2*folds.HoldoutRows {
		return samples, nil
	}
	d, err := offline.Reread(ctx, g.Current.Stored, g.sampleInput(), g.Train, g.Holdout)
	if param.KindOf(err) == param.Invalid { // its files lack a column, which their own sample shows
		return samples, nil
	}
	if err != nil {
		return nil, err
	}
	defer d.Close()
	latest := newInputSample()
	samples["the latest rows"] = latest
	return samples, readSpread(ctx, d, offline.Unit{Rows: d.Rows}, sampledRows, latest.add)
}

// sampleInput reads the parsed inputs of rows, and their labels if these are compared.
func (g Gate) sampleInput() offline.Input {
	return offline.Input{Evaluation: true, Labeled: g.comparesLabels()}
}

func (g Gate) sampleFiles(ctx context.Context, run fileRun, into *inputSample) error {
	rows := offline.Unit{Rows: run.rows.Rows}
	d, err := offline.RereadFiles(ctx, g.Current.Stored, g.sampleInput(), g.Train, run.first, run.end)
	if param.KindOf(err) == param.Invalid { // these files may lack a column. Among the others, its cells are missing.
		rows = run.rows
		d, err = offline.RereadFiles(ctx, g.Current.Stored, g.sampleInput(), g.Train, 0, g.Train.Files())
	}
	if err != nil {
		return err
	}
	defer d.Close()
	rows.Rows = min(rows.Rows, d.Rows-rows.First)
	if err := readSpread(ctx, d, rows, sampledRows, into.add); err != nil || !g.comparesLabels() {
		return err
	}
	return into.addOtherLabel(ctx, d, rows)
}

// addOtherLabel searches all rows for a second label if the sample has only one, as it may of a file sorted by them.
func (s *inputSample) addOtherLabel(ctx context.Context, d *offline.Dataset, rows offline.Unit) error {
	isOther := func(label float64) bool { return label != s.labels[0] }
	if len(s.labels) == 0 || rows.Rows <= sampledRows || slices.ContainsFunc(s.labels, isOther) {
		return nil
	}
	found := errors.New("found")
	err := readSpread(ctx, d, rows, rows.Rows, func(b *offline.Batch) error {
		for row, label := range b.Features.Labels {
			if isOther(float64(label)) && b.BadRow(row) == nil {
				s.labels = append(s.labels, float64(label))
				return found
			}
		}
		return nil
	})
	if errors.Is(err, found) {
		return nil
	}
	return err
}
