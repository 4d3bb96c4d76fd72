package main

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
)

// warmStart is the model of a job's model.init. Its zero value is none.
type warmStart struct {
	model  *artifact.Model // whose files may be gone
	packed string          // job.Data.Earlier
}

// beginWith opens the model that a job continues, and applies it to the job.
func beginWith(ctx context.Context, j *job.Job) (w warmStart, err error) {
	if j.Model.Init == "" {
		return w, nil
	}
	dir, end, err := localModel(ctx, j.Model.Init)
	if err == nil {
		defer end()
		w.model, err = artifact.Open(dir)
	}
	if err == nil {
		w.packed, err = packEarlier(w.model)
	}
	if err != nil {
		return w, exit(exitUsage, fmt.Errorf("model.init: %w", err))
	}
	return w, w.apply(j)
}

// apply refuses a job that the model cannot fit, and notes in the job the SHA-256 of its
// parameters, its columns and its labels. These are compared with the data when that has been
// read, and each server opens the model by itself.
func (w warmStart) apply(j *job.Job) error {
	if w.model == nil {
		return nil
	}
	if err := fits(w.model, j); err != nil {
		return exit(exitUsage, fmt.Errorf("model.init: %w", err))
	}
	j.Model.InitSHA256, j.Data.Earlier = w.model.SHA256(), w.packed
	return nil
}

// packEarlier returns the description of a model that a job carries.
func packEarlier(m *artifact.Model) (string, error) {
	e, err := m.Earlier()
	if err != nil {
		return "", err
	}
	packed, err := e.Pack()
	if err != nil || len(packed) <= job.MaxEarlier {
		return packed, err
	}
	e.Transform, e.Words, e.Omitted = nil, nil, true
	return e.Pack()
}

// fits compares what the job files of a model and of a job say of kind and
// features. The job takes over the rules by which the model reads columns.
func fits(m *artifact.Model, j *job.Job) error {
	name := j.Model.Init
	if m.Kind != j.Model.Kind {
		return param.Errorf(param.Invalid, "%s is a %s model, and model.kind is %s: set the kind, or give another model", name, m.Kind, j.Model.Kind)
	}
	var earlier job.Job
	if err := json.Unmarshal(m.Job, &earlier); err != nil {
		return param.Errorf(param.Corrupt, "the job of %s: %w", name, err)
	}
	j.ContinueNetwork(&earlier.Model)
	if j.Model.OpenLoss != nil {
		j.SetLoss(earlier.Model.Loss, earlier.Model.ExpectedLabel)
	}
	was, is := &earlier.Data, &j.Data
	if was.Text != nil && is.Text != nil && was.Text.Analyzer == "" && is.Text.Analyzer == "word" {
		is.Text.Analyzer = "" // words are cut as they were for the model
	}
	for _, x := range []struct {
		key  string
		same bool
	}{
		{"data.hash", reflect.DeepEqual(was.Hash, is.Hash)},
		{"data.text", reflect.DeepEqual(termsOf(was.Text), termsOf(is.Text))},
		{"data.scale", was.Scale == is.Scale},
	} {
		if !x.same {
			return param.Errorf(param.Invalid, "%s was trained with another %s, so its columns are others: give the job the same, or another model", name, x.key)
		}
	}
	if len(is.Read) == 0 || was.Rules > 1 { // version 1 has no data.read
		is.Rules = was.Rules // other rules would make other columns
	}
	return fitFeatures(name, was.Features, is.Features)
}

// termsOf returns what a term and its weight are. Which terms there are is for the
// vocabulary to say.
func termsOf(t *job.Text) job.Text {
	if t == nil {
		return job.Text{}
	}
	u := *t
	u.Label, u.MinDF, u.MaxDF, u.MaxTerms = "", 0, 0, 0
	if len(u.Field) < 2 { // the terms of a single column do not carry its name
		u.Field = nil
	}
	return u
}

// fitFeatures refuses features that are made otherwise of a column than before.
// Those that were not there before begin at 0.
func fitFeatures(name string, was, is []job.Feature) error {
	for i, f := range is {
		for _, g := range was {
			if madeOf(f) == madeOf(g) && !sameFeature(f, g) {
				return param.Errorf(param.Invalid, "%s was trained with another data.features[%d] (%s): give the job the same, or another model", name, i, madeOf(f))
			}
		}
	}
	return nil
}

func madeOf(f job.Feature) string {
	return fmt.Sprint(append([]string{f.Numeric + f.Category + f.Time + f.Ignore}, f.Cross...))
}

func sameFeature(f, g job.Feature) bool {
	return f.Numeric == g.Numeric && slices.Equal(f.Transform, g.Transform) && f.Scale == g.Scale && f.Bins == g.Bins && f.Missing == g.Missing
}
