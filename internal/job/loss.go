package job

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
)

// Loss is the value of model.loss: the name of a loss, or an objective.Formula as a JSON object.
type Loss string

var lossType, formulaType = reflect.TypeFor[Loss](), reflect.TypeFor[objective.Formula]()

// Formula returns the custom loss, or nil for a name.
func (l Loss) Formula() *objective.Formula { return objective.Of(string(l)).Formula }

// MarshalJSON writes a custom loss as an object.
func (l Loss) MarshalJSON() ([]byte, error) {
	if f := l.Formula(); f != nil {
		return json.Marshal(f)
	}
	return json.Marshal(string(l))
}

// UnmarshalJSON reads what MarshalJSON writes.
func (l *Loss) UnmarshalJSON(text []byte) error {
	if f := Loss(text).Formula(); f != nil {
		*l = Loss(f.String())
		return nil
	}
	return json.Unmarshal(text, (*string)(l))
}

// formula decodes a mapping into the Loss v. A linear kind gives the default of the link.
func (d *decoder) formula(path string, n *yamlNode, v reflect.Value) {
	f := objective.Formula{Link: cmp.Or(d.kind.Link, "identity")}
	d.mapping(path, n, reflect.ValueOf(&f).Elem())
	f.Expression = strings.TrimRight(strings.ReplaceAll(f.Expression, "\n", " "), " ")
	v.SetString(f.String())
}

// followLink replaces the kind linear by the linear kind with the link of the custom loss, since the kind of a saved
// linear model says how it predicts.
func (m *Model) followLink() {
	if f := m.Loss.Formula(); f != nil && f.Link != "" && m.About().Link == "identity" {
		m.Kind = cmp.Or(append(kind.Names(func(k *kind.Kind) bool { return k.Link == f.Link }), m.Kind)...)
	}
}

// formula checks a custom loss, and rejects the keys that assume a built-in one.
func (c *checker) formula(j *Job, f *objective.Formula) {
	m, k := &j.Model, j.Model.About()
	switch err := f.Check(); {
	case err != nil:
		c.fault("model.loss.expression", "%v", err)
	case !k.TakesFormula():
		c.fault("model.loss", "an expression is not for model.kind %s, only for %s; set the kind", m.Kind, orList(kind.Names((*kind.Kind).TakesFormula)))
	case k.Link != "" && k.Link != f.Link:
		c.fault("model.loss.link", "must be %s for model.kind %s; remove it, or set the kind to linear", k.Link, m.Kind)
	case j.Data.NegativeRate != 0:
		c.fault("data.negative_rate", "corrects probabilities, which an expression in model.loss may not give; use data.weight instead")
	case j.Data.Offset != nil && f.Link == "identity" && !j.Method().RawRows && !m.RowLoss().ShiftInvariant():
		c.fault("data.offset", "is subtracted from the labels for model.kind %s, so the loss must depend only on prediction - label; use gbdt, or the log link", m.Kind)
	}
}

// The values of Job.AutoLoss.
const (
	AnyLoss   = "any"     // the labels may be classes or numbers
	ClassLoss = "classes" // other keys of the job say that they are classes
)

// defaultAutoLoss leaves the loss to the labels, unless other keys say which it is.
func (d *decoder) defaultAutoLoss(j *Job) {
	m := &j.Model
	if d.namesLoss(j) {
		return
	}
	has := func(loss string) bool { return d.given("run.stop.metric") && j.Run.StopsByMetricOf(loss) }
	switch {
	case has("mse"):
		m.Loss = "mse"
	case has("logistic") && !has("softmax"):
		m.Loss = "logistic"
	case has("softmax") || m.ClassWeight != "":
		j.AutoLoss = ClassLoss
	default:
		j.AutoLoss = AnyLoss
	}
}

// StopsByMetricOf reports whether the job has run.stop, with one of the metrics of a loss.
func (r *Run) StopsByMetricOf(loss string) bool {
	return r.Stop != nil && slices.Contains(objective.Of(loss).Metrics, r.Stop.Metric)
}

// SetAutoLoss settles the loss of a job that has left it open, and with it the default metric
// of run.stop.
func (j *Job) SetAutoLoss(loss string) {
	j.Model.Loss = Loss(loss)
	if j.Run.Stop != nil && j.AutoLoss == AnyLoss {
		stop := *j.Run.Stop
		stop.Metric = j.Model.RowLoss().Metrics[0]
		j.Run.Stop = &stop
	}
	j.AutoLoss = ""
}

// ContinueModel takes the loss and the hidden layers that a job leaves open from the model that it
// continues: the new data may lack classes, or have so many columns that other layers would be chosen.
func (j *Job) ContinueModel(earlier *Model) {
	if j.AutoLoss == AnyLoss || j.AutoLoss == ClassLoss && earlier.RowLoss().Labels.AreClasses() {
		j.SetAutoLoss(string(earlier.Loss))
	}
	j.Model.continueLayers(earlier)
}
