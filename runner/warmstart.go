package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"slices"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/node/exit"
	"parley/runner/survey"
)

// applyWarmStart records in the job what it needs of the model at model.start_from or model.init.
func (r *run) applyWarmStart(ctx context.Context, j *job.Job) error {
	if j.Model.StartFrom != "" {
		return r.resolveStart(ctx, j)
	}
	_, err := r.applyInit(ctx, j)
	return err
}

// applyInit opens the model of model.init and applies it to the job. It returns nil for a job without one.
func (r *run) applyInit(ctx context.Context, j *job.Job) (m *warmstart.Model, err error) {
	if j.Model.Init == "" {
		return nil, nil
	}
	err = r.withEarlier(ctx, j.Model.Init.Full(), func(stored *artifact.Model, report *artifact.Report) (err error) {
		m, err = warmstart.New(stored, report)
		return err
	})
	if err != nil {
		return nil, exit.Usagef("model.init: %w", err)
	}
	return m, m.Apply(j)
}

// continueWarmStart is the fallback for a stream job whose model.init cannot be used, for example because that version
// has been pruned. It applies the job's own published model instead, and reports whether that worked. That model has
// the same features, and the weights come from the checkpoints.
func (r *run) continueWarmStart(ctx context.Context, j *job.Job) bool {
	initial := j.Model.Init
	j.Model.Init = job.Location(j.Output)
	err := r.applyWarmStart(ctx, j)
	j.Model.Init = initial
	return err == nil
}

// unsupervisedKind returns the kind of the model at model.init or model.start_from, if it learns without labels and the
// command line asks for no kind, label or task of its own. Otherwise it returns "". It does so too for a model that
// cannot be opened, which later steps report or, on the first run with model.start_from, accept.
func (r *run) unsupervisedKind(ctx context.Context, given *job.Job) string {
	path, err := job.AtHome(cmp.Or(given.Model.Init, given.Model.StartFrom).Full())
	if err != nil || path == "" || given.Model.Kind != "" || given.Data.Label.Column != "" || r.Draft.Task != "" {
		return ""
	}
	m, done, err := r.storage.OpenModel(ctx, path)
	if err != nil {
		return ""
	}
	defer done()
	earlier, err := m.MadeBy()
	if err != nil || earlier.Model.About().Supervised() || earlier.Model.About().RunsCode {
		return ""
	}
	return m.Kind
}

// inheritance is what the draft of a warm start takes from the model of model.init, and so does not guess from the new
// rows. They may be too few to show it, and the parameters of the model depend on it.
type inheritance struct {
	overrides []string // they precede those of the user
	columns   []string // the columns that the model reads; nil if its rows are sparse
}

// inherit returns the inheritance of a command line. It is empty unless model.init is a model with labels or topics,
// of the kind that the user expects.
func (r *run) inherit(ctx context.Context, given *job.Job, task survey.Task) (in inheritance, err error) {
	if given.Model.Init == "" {
		return in, nil
	}
	path, err := job.AtHome(given.Model.Init.Full())
	if err != nil {
		return in, err
	}
	m, done, err := r.storage.OpenModel(ctx, path)
	if err != nil {
		return in, exit.Usagef("model.init: %w", err)
	}
	defer done()
	earlier, err := m.MadeBy()
	if err != nil || given.Model.Kind != "" && given.Model.Kind != m.Kind {
		return in, err // the job reports another kind
	}
	if earlier.Model.About().RunsCode {
		return in, exit.Usagef("model.init: %s is a %s model, from which no job can start: remove the key", job.Location(path), m.Kind)
	}
	if !earlier.Model.About().Supervised() {
		if findsTopics(given) {
			in.addMatrix(earlier, given)
		}
		return in, nil
	}
	if task != "" && earlier.Model.RowLoss().Labels.AreClasses() != (task == survey.Classification) {
		return in, exit.Usagef("model.init: %s is not a model for %s: use another model, or another task",
			given.Model.Init, task)
	}
	in.addModel(&earlier.Model)
	t, err := m.Transform()
	if err != nil || t == nil || t.TakesSparse() {
		return in, err
	}
	for _, input := range t.Inputs() {
		if input.MakesFeatures() {
			in.columns = append(in.columns, input.Name)
		}
		// The features keep their notations anyway, but a split by time needs the order of day and month too.
		if input.Written.IsTime() && given.Data.Train.Format == earlier.Data.Train.Format {
			in.overrides = append(in.overrides, job.ReadOverride(input.Name, string(input.Written)))
		}
	}
	in.addData(&earlier.Data, &given.Data)
	return in, nil
}

// add adds the override of a key, unless its value is the zero value.
func (in *inheritance) add(key string, value any) {
	if !reflect.ValueOf(value).IsZero() {
		text, _ := json.Marshal(value) // the earlier job was decoded from JSON
		in.overrides = append(in.overrides, key+"="+string(text))
	}
}

func (in *inheritance) addModel(m *job.Model) {
	in.add("model.kind", m.Kind)
	in.overrides = append(in.overrides, m.CurveOverrides()...)
	in.add("model.quantile", m.Quantile)
	in.add("model.power", m.Power)
	in.add("model.rank", m.Rank)
	if m.About().OrderOnly || m.Loss.Formula() != nil { // the other kinds imply their loss, or take the model's
		in.add("model.loss", m.Loss)
	}
}

// addMatrix adds the size of a topic model, and the columns that it has decomposed.
func (in *inheritance) addMatrix(earlier, given *job.Job) {
	in.add("model.topics", earlier.Model.Topics)
	in.add("model.center", earlier.Model.Center)
	switch d := &earlier.Data; {
	case d.Text == nil && given.Data.Features == nil:
		in.add("data.features", singleColumns(d.Features))
		in.add("data.read", d.Read)
		in.add("data.missing", d.Missing)
	case d.Text != nil && given.Data.Features != nil: // beside listed features, the draft might not choose the text
		in.add("data.text.field", d.Text.Field)
	}
	if earlier.Data.Text != nil {
		in.addTokenization(earlier)
	}
}

// addTokenization adds the keys that define the terms of a topic model and their weights, which an update cannot change.
// It leaves the field and the limits of the vocabulary to the new documents.
func (in *inheritance) addTokenization(earlier *job.Job) {
	t, usualWeight := earlier.Data.Text, "tfidf"
	if earlier.Model.About().Values == kind.TermCounts {
		usualWeight = "count"
	}
	if t.Analyzer != "word" {
		in.add("data.text.analyzer", t.Analyzer)
	}
	if t.Analyzer == "char" || !slices.Equal(t.NGrams, []int{1, 1}) {
		in.add("data.text.ngrams", t.NGrams)
	}
	in.add("data.text.stem", t.Stem)
	in.add("data.text.phrases", t.Phrases)
	in.add("data.text.sublinear", t.Sublinear)
	if !t.Lowercase {
		in.add("data.text.lowercase", new(false))
	}
	in.add("data.text.numbers", t.Numbers)
	in.add("data.text.normalize", t.Normalize)
	if t.Weight != usualWeight {
		in.add("data.text.weight", t.Weight)
	}
	if t.Weight == "tfidf" && t.IDF != "smooth" {
		in.add("data.text.idf", t.IDF)
	}
}

// singleColumns returns an item for each column of some features, since a job file cannot spell a list of columns as a
// stored job does.
func singleColumns(features []job.Feature) (items []job.Feature) {
	for _, f := range features {
		if f.Columns() == nil {
			items = append(items, f)
		}
		for _, column := range f.Columns() {
			items = append(items, f.Of(column))
		}
	}
	return items
}

func (in *inheritance) addData(d, given *job.Data) {
	if l := d.Label; l != nil {
		if given.Label.Column == "" {
			in.add("data.label.column", l.Column)
		}
		if given.Label.Map == nil && given.Label.Above == nil {
			in.add("data.label.map", l.Map)
			in.add("data.label.above", l.Above)
		}
	}
	in.add("data.weight", d.Weight)
	in.add("data.exposure", d.Exposure)
	in.add("data.offset", d.Offset)
	in.add("data.group", d.Group)
	in.add("data.hash", d.Hash)
	in.add("data.missing", d.Missing)
	if given.Split == nil {
		in.add("data.split", d.Split)
	}
	if d.Text != nil {
		var keys map[string]any
		text, _ := json.Marshal(d.Text)
		_ = json.Unmarshal(text, &keys) // it is an object
		delete(keys, "label")
		if d.Text.Weight != "tfidf" { // even the default is rejected where it does nothing
			delete(keys, "idf")
		}
		in.add("data.text", keys)
	}
}
