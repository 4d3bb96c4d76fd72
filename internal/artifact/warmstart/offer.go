package warmstart

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
)

// Offerer is the hook of a kind that takes something from model.start_from. The linear kinds need none.
type Offerer interface {
	// Offer returns what the job j can take from an earlier one of the same kind and features.
	Offer(earlier *EarlierJob, j *job.Job) Offer
}

// Offer is what an earlier job has for a new one.
type Offer struct {
	// Parameters and Rank are as in job.StartingPoint.
	Parameters job.ParameterUse
	Rank       int
	// Searched has what the earlier job has chosen by its own search, without Rows and Runs. InModel says that the
	// model itself has further results of that search.
	Searched job.Searched
	InModel  bool
	// Keys are those on which the result of the search depends, so that it is of no use if one has changed.
	Keys []KeyPair
}

// KeyPair has the values of a key in the earlier job and in the new one.
type KeyPair struct {
	Key     string
	Was, Is any
}

// Same adds a key that must have the same value in both jobs.
func (o *Offer) Same(key string, was, is any) { o.Keys = append(o.Keys, KeyPair{key, was, is}) }

// SameIfGiven is Same for a key that the new job may leave to a default or to the search, and then has a zero value.
func (o *Offer) SameIfGiven(key string, was, is any) {
	if !reflect.ValueOf(is).IsZero() {
		o.Same(key, was, is)
	}
}

// firstChange returns the first key whose values differ, or "".
func firstChange(pairs []KeyPair) string {
	for _, p := range pairs {
		// One job was decoded and the other parsed, so compare their encodings. Both are valid, and can be encoded.
		was, _ := json.Marshal(p.Was)
		is, _ := json.Marshal(p.Is)
		if string(was) != string(is) {
			return p.Key
		}
	}
	return ""
}

// EarlierJob is the completed job of the model at model.start_from, with its report. That is empty if it is missing.
type EarlierJob struct {
	*job.Job
	Report *artifact.Report
}

// Chosen returns the value that the job has chosen from the data for a key, or the zero value if it has chosen none.
func Chosen[T any](e *EarlierJob, key string) (value T) {
	for _, text := range e.Report.Decisions {
		var d struct {
			Key   string
			Value T
		}
		if json.Unmarshal(text, &d) == nil && d.Key == key {
			value = d.Value
		}
	}
	return value
}

// SearchRows returns job.Searched.Rows for the job's own search.
func (e *EarlierJob) SearchRows() int64 {
	if first := e.Report.Refit; first != nil {
		return max(1, first.Rows)
	}
	return max(1, e.Report.Rows)
}

// ChosenL2 returns job.Searched.L2 for a penalty that is added to the mean loss, or 0 if the job has not chosen it.
func (e *EarlierJob) ChosenL2() float64 {
	return Chosen[float64](e, "model.l2") * (float64(e.Report.Rows) / float64(e.SearchRows()))
}

// LinearOffer is the Offer of a linear model.
func LinearOffer(earlier *EarlierJob, j *job.Job) Offer {
	o := Offer{Parameters: job.OnServers}
	if earlier.Run.Solver != nil { // the penalty of adagrad is a rule of thumb
		o.Searched.L2 = earlier.ChosenL2()
	}
	o.Same("model.penalize_bias", earlier.Model.PenalizeBias, j.Model.PenalizeBias)
	return o
}

func offerOf(hooks kind.Hooks, earlier *EarlierJob, j *job.Job) Offer {
	if h, ok := hooks.(Offerer); ok {
		return h.Offer(earlier, j)
	}
	if j.Model.About().IsConvex() {
		return LinearOffer(earlier, j)
	}
	return Offer{}
}

// failedSearch has the warnings of a job whose search is no guide for other rows, as after a day of broken labels.
var failedSearch = []string{"worse_than_null", "no_trees", "not_above_popularity", "vectors_near_zero"}

// passOn returns the settings that the earlier job passes on to j, or else why there are none. files are the
// fingerprints of those that it has trained on.
func (e *EarlierJob) passOn(o Offer, j *job.Job, files []string) (_ *job.Searched, whyNot string) {
	for _, w := range e.Report.Warnings {
		if slices.Contains(failedSearch, w.Code) {
			return nil, "the earlier job has the warning " + w.Code
		}
	}
	o.Same("data.split", e.Data.Split, j.Data.Split)
	o.Same("data.split", e.Data.NoSplit, j.Data.NoSplit)
	switch key, taken := firstChange(o.Keys), e.Report.StartFrom; {
	case e.Model.Init != "" || e.IsStream():
		return nil, "the earlier job has only added rows to another model"
	case len(e.Report.Overrides) > 0:
		return nil, "a time limit has cut the earlier job short"
	case j.Run.Stop != nil:
		return nil, "run.stop asks for early stopping"
	case key != "":
		return nil, key + " has changed"
	case len(files) == 0 || taken != nil && taken.Searched != nil && taken.Searched.Files == "":
		return nil, "the earlier job does not say which files its search has read"
	case taken != nil && taken.Searched != nil:
		s := *taken.Searched
		s.Runs++
		return &s, ""
	case o.Searched == job.Searched{} && !o.InModel:
		return nil, "the earlier job has not searched for any"
	}
	o.Searched.Rows = e.SearchRows()
	o.Searched.Runs = 1
	o.Searched.Files = strings.Join(files, " ")
	if w := e.Report.Window; w != nil {
		o.Searched.Partition = w.Last
	}
	return &o.Searched, ""
}
