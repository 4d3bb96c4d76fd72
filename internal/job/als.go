package job

import (
	"reflect"
	"slices"

	"parley/internal/job/kind"
)

// ALSOptions are the keys that only als has.
type ALSOptions struct {
	Confidence string `json:"confidence,omitempty" jsonschema:"enum=linear,enum=log,enum=binary" jsonschema_description:"Confidence of a user and an item whose events have the summed weight w, for als: linear is 1 + alpha·w, log is 1 + alpha·ln(1 + w), and binary is 1 + alpha. By default linear if alpha is set, and otherwise chosen from the data."`
}

// alsTolerance is the default of model.tolerance for als: the share of the objective that the last pass may gain.
const alsTolerance = 0.001

// applyDefaults accepts run.epochs as a synonym of model.passes. If the job sets either, model.tolerance gets no
// default, so that exactly that many passes run.
func (*ALSOptions) applyDefaults(d *decoder, j *Job) {
	switch {
	case d.given("model.passes"):
	case d.given("run.epochs"):
		j.Model.Passes = j.Run.Epochs
	case !d.given("model.tolerance"):
		j.Model.Tolerance = alsTolerance
	}
}

// notForEvents lists the keys below data that a job on implicit feedback rejects, each with advice for the message.
var notForEvents = []struct{ key, advice string }{
	{"label", "set data.weight for the strength of an event, or use model.kind fm to predict ratings"},
	{"features", "remove it, or use model.kind fm with a label"},
	{"text", "remove it, or use model.kind fm with a label"},
	{"hash", "remove it"},
	{"exposure", "remove it, or use data.weight"},
	{"offset", "remove it"},
}

// events checks the keys of a log of events, and rejects them for the kinds that learn from other rows. It precedes the
// general checks, since the first fault of a key stands.
func (c *checker) events(j *Job) {
	if c.isBad("model.kind") {
		return
	}
	name, wanted := j.Model.Kind, j.Model.About().IDsOnly
	for _, key := range []string{"user", "item"} {
		switch path, column := join("data", key), fieldOf(reflect.ValueOf(j.Data), key).String(); {
		case !wanted && column != "":
			kinds := kind.Names(func(k *kind.Kind) bool { return k.IDsOnly })
			c.idleOr(setting("model.kind", kinds...), path, "does nothing for model.kind %s, only for %s; remove it, or set the kind", name, orList(kinds))
		case !wanted:
		case column == "":
			c.fault(path, "is required for model.kind %s; name the column with the %s ids", name, key)
		case j.Data.Weight != nil && j.Data.Weight.Column == column:
			c.fault("data.weight", "is the column of %s; name another one, or remove it", path)
		case j.Data.Read[column] != "":
			c.idle(join("data.read", printable(column)), "does nothing for %s, whose ids are taken as they are written; remove it", path)
		}
	}
	if wanted {
		c.eventData(&j.Data, name)
		c.eventTraining(j)
	}
}

func (c *checker) eventData(d *Data, name string) {
	if format := c.format("data.train", &d.Train); format == Documents || format != "" && !slices.Contains(columnFormats, format) {
		c.fault("data.train.format", "model.kind %s needs a table with a row for each event, such as csv or parquet, not %s", name, format)
	}
	if d.User == d.Item {
		c.fault("data.item", "is the column of data.user; name another one")
	}
	for _, k := range notForEvents {
		if c.uses("data", reflect.ValueOf(d).Elem(), k.key) {
			c.fault(join("data", k.key), "is not for model.kind %s, which learns only which users have had which items; %s", name, k.advice)
		}
	}
	if d.Weight != nil && d.Weight.Counts != nil {
		c.idle("data.weight.counts", "does nothing for model.kind %s, whose repeated events always add up; remove it", name)
	}
	if d.Quality != nil && len(d.Quality.Labels) > 0 {
		c.idle("data.quality.labels", "does nothing for model.kind %s, which has no labels; remove it", name)
	}
	if d.Split != nil && (d.Split.Group != "" || d.Split.Copies != nil) {
		c.fault(d.Split.Key(), "is not for model.kind %s, which is validated on other events of its users; use data.split.time, or data.holdout alone", name)
	}
}

func (c *checker) eventTraining(j *Job) {
	m := &j.Model
	if m.L2 == 0 && c.given("model.l2") {
		c.fault("model.l2", "must be more than 0 for model.kind %s; remove it to have it chosen from the data", m.Kind)
	}
	if m.Init != "" {
		c.fault("model.init", "model.kind %s has no warm start; train on all events with model.start_from, "+
			"or pass new ones to parley recommend --history", m.Kind)
	}
}
