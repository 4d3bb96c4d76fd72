package main

import (
	"context"
	"encoding/json"
	"reflect"

	"parley/datashard/survey"
	"parley/internal/job"
)

// inheritance is what the draft of a warm start takes from the model of model.init, and so does not guess from the new
// rows. They may be too few to show it, and the parameters of the model depend on it.
type inheritance struct {
	overrides []string // they precede those of the user
	columns   []string // the columns that the model reads; nil if its rows are sparse
}

// inherit returns the inheritance of a command line. It is empty unless model.init is a model with labels, of the kind
// that the user expects.
func inherit(ctx context.Context, given *job.Job, task survey.Task) (in inheritance, err error) {
	if given.Model.Init == "" {
		return in, nil
	}
	path, err := job.AtHome(given.Model.Init)
	if err != nil {
		return in, err
	}
	m, done, err := openModel(ctx, path)
	if err != nil {
		return in, usageErrorf("model.init: %w", err)
	}
	defer done()
	earlier, err := m.MadeBy()
	if err != nil || !earlier.Model.About().Supervised() || given.Model.Kind != "" && given.Model.Kind != m.Kind {
		return in, err // the job reports another kind
	}
	if task != "" && earlier.Model.RowLoss().Labels.AreClasses() != (task == survey.Classification) {
		return in, usageErrorf("model.init: %s is not a model for %s: use another model, or another task",
			job.Shown(given.Model.Init), task)
	}
	in.addModel(&earlier.Model)
	t, err := m.Transform()
	if err != nil || t == nil || t.TakesSparse() {
		return in, err
	}
	for _, input := range t.Inputs() {
		if !input.Optional {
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
