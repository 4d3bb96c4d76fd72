package report

// This file condenses the events of a job into a Digest of bounded size: curves of its metrics, and groups of similar
// messages. The coordinator's driver adds each event as it is logged. The file also picks the rows and the metric by
// which lists of jobs and versions show a model.
//
// An event is a line of the job's log. One of the kind epoch has the training loss and the rows of an epoch, and one of
// the kind evaluation has the metrics of a Set of rows. An epoch has the metric "fold" if it has held out that fold,
// from 1, in a search for the L2 strength by cross-validation.

import (
	"hash/fnv"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// History is the course of a job, for its web page. Its size is bounded, however long the job runs.
type History struct {
	Digest
	// Timeline has the phases, and the rows over time.
	Timeline coordinator.Timeline
	// Timing says how the workers have spent their time.
	Timing coordinator.Timing
	// Scores is the result of the function Scores, or nil.
	Scores *metric.Histogram `json:",omitempty"`
	// Resumes is the job that this one continues, and ResumedAs the one that continues it. Each is empty unless the
	// cluster has such a job.
	Resumes, ResumedAs param.JobID `json:",omitempty"`
}

// Digest summarizes the events of a job. The zero value is that of none.
type Digest struct {
	// Curves are by epoch. They are named after the metrics of epoch events, such as loss, and those of
	// evaluations, such as holdout.auc. The loss of epochs that hold out a fold is search_loss.
	Curves map[string]*Curve `json:",omitempty"`
	// Groups are sorted by the time of their latest events.
	Groups []*EventGroup `json:",omitempty"`
}

// Curve is a metric by epoch. Of a long one it has every Stride-th point, and the last one.
type Curve struct {
	// Points are pairs of an epoch and a value, in the order of the epochs.
	Points [][2]float64
	// Stride is a power of two, which doubles whenever the curve outgrows maxPoints.
	Stride int `json:"-"`
	// skipped counts the points since the last one that is kept for good. If it is not 0, the next point replaces the
	// last.
	skipped int
}

// EventGroup collects the events whose messages differ only in numbers and node names.
type EventGroup struct {
	// Key identifies the group. It is a hash of what its events have in common.
	Key uint64
	// Count is the number of its events.
	Count int
	// First is the time of its first event.
	First time.Time
	// Latest has up to maxLatest events, oldest first, with only time, kind and message.
	Latest []artifact.Event
}

// Last returns the latest event.
func (g *EventGroup) Last() artifact.Event { return g.Latest[len(g.Latest)-1] }

const (
	// maxPoints bounds the points of a curve. Like the following bounds, it trades detail against the size of a
	// History, which a web page loads whole.
	maxPoints = 256
	// maxGroups bounds the groups of events.
	maxGroups = 60
	// maxLatest bounds the events that a group keeps.
	maxLatest = 8
	// maxMessage bounds the bytes of each of their messages.
	maxMessage = 1000
)

// Add takes the next event. A routine one, which each epoch may have, only adds to the curves.
func (d *Digest) Add(e artifact.Event, routine bool) {
	// A routine evaluation is the validation after an epoch. Any other, such as that of the final model, is no point of
	// a curve.
	if e.Epoch != nil && (e.Kind == artifact.EventEpoch || e.Kind == artifact.EventEvaluation && routine) {
		for name, y := range e.Metrics {
			if name == "loss" && e.Metrics["fold"] > 0 {
				name = "search_loss"
			}
			// "rows" and "fold" describe the epoch, and measure nothing. An epoch event has no Set, so its curves have
			// no prefix.
			if name != "rows" && name != "fold" && !math.IsNaN(y) && !math.IsInf(y, 0) {
				d.curve(strings.TrimPrefix(e.Set+"."+name, ".")).add(float64(*e.Epoch), y)
			}
		}
	}
	if !routine {
		d.addToGroup(e)
	}
}

// Replay is Add for an event that was stored, which does not say whether it is routine. It counts as routine if it has
// the metrics of an epoch, as opposed to those of the trained model.
func (d *Digest) Replay(e artifact.Event) { d.Add(e, e.OfEpoch()) }

// Prepend adds the points of an earlier job's curves that come before those of d, up to the epoch last. It reports
// whether there were any. The curves may then exceed maxPoints, so the digest must get no further events.
func (d *Digest) Prepend(earlier Digest, last int) (added bool) {
	for name, c := range earlier.Curves {
		end := float64(last + 1)
		if own := d.Curves[name]; own != nil && len(own.Points) > 0 {
			end = own.Points[0][0]
		}
		before := slices.DeleteFunc(slices.Clone(c.Points), func(p [2]float64) bool { return p[0] >= end })
		if len(before) > 0 {
			d.curve(name).Points = append(before, d.curve(name).Points...)
			added = true
		}
	}
	return added
}

// curve returns the curve with a name, which it creates if necessary.
func (d *Digest) curve(name string) *Curve {
	if d.Curves == nil {
		d.Curves = map[string]*Curve{}
	}
	if d.Curves[name] == nil {
		d.Curves[name] = &Curve{Stride: 1}
	}
	return d.Curves[name]
}

// add appends the value y of epoch x, and drops every other point if there are too many.
func (c *Curve) add(x, y float64) {
	if c.skipped > 0 {
		c.Points = c.Points[:len(c.Points)-1]
	}
	for len(c.Points) > 0 && c.Points[len(c.Points)-1][0] >= x { // epochs are repeated after a rollback
		c.Points = c.Points[:len(c.Points)-1]
	}
	c.Points = append(c.Points, [2]float64{x, y})
	c.skipped = (c.skipped + 1) % c.Stride
	if len(c.Points) > maxPoints && c.skipped == 0 {
		for i := range maxPoints/2 + 1 {
			c.Points[i] = c.Points[2*i]
		}
		c.Points = c.Points[:maxPoints/2+1]
		c.Stride = 2 * c.Stride
	}
}

// variableParts matches the variable parts of an event's message: numbers, hashes, node names and lists of them. It
// includes a preceding plural s, so that "worker 1" and "workers 1, 2" fall into the same group.
var variableParts = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`s? ?(?:[\w.:\[\]-]*\d[\w.:µ\[\]-]*(?:,| and| to)? ?)+`)
})

// addToGroup adds an event to the group of those with a similar message, and makes that the latest group.
func (d *Digest) addToGroup(e artifact.Event) {
	hash := fnv.New64a()
	hash.Write([]byte(string(e.Kind) + " " + variableParts().ReplaceAllString(e.Message, "#")))
	g := &EventGroup{Key: hash.Sum64(), First: e.Time}
	if i := slices.IndexFunc(d.Groups, func(o *EventGroup) bool { return o.Key == g.Key }); i >= 0 {
		g = d.Groups[i]
		d.Groups = slices.Delete(d.Groups, i, i+1)
	}
	if len(e.Message) > maxMessage {
		e.Message = strings.ToValidUTF8(e.Message[:maxMessage], "") + "…"
	}
	g.Count++
	g.Latest = append(g.Latest[max(0, len(g.Latest)-maxLatest+1):], artifact.Event{
		Time:    e.Time,
		Kind:    e.Kind,
		Message: e.Message,
	})
	d.Groups = append(d.Groups, g)
	if len(d.Groups) > maxGroups { // evict the oldest group, sparing failures if possible
		i := max(0, slices.IndexFunc(d.Groups[:maxGroups], func(o *EventGroup) bool {
			return o.Last().Kind != artifact.EventFailure
		}))
		d.Groups = slices.Delete(d.Groups, i, i+1)
	}
}

// Scores returns a coarse histogram of a binary classifier's scores on the set of rows that MainSet names, from which
// its ROC and precision-recall curves are drawn. It is nil for other models.
func Scores(x coordinator.Result) *metric.Histogram {
	m := metricsOf(x.Metrics)
	set, _ := MainSet(&m)
	sum := x.Summaries[set]
	// Only a binary classifier's histogram has Images, which are its bins. With data.negative_rate the negatives are
	// subsampled, so the curve would overstate the precision.
	if sum == nil || len(sum.Scores.Images) == 0 || sum.NegativeRate > 0 {
		return nil
	}
	return &sum.Coarsened().Scores
}

// MainSet returns the rows that say most about a model, with their metrics: test, else holdout, else training rows.
func MainSet(m *artifact.Metrics) (plan.Set, artifact.MetricValues) {
	switch {
	case len(m.Test) > 0:
		return plan.SetTest, m.Test
	case len(m.Holdout) > 0:
		return plan.SetHoldout, m.Holdout
	}
	return plan.SetTrain, m.Train
}

// MainMetric returns the name of the metric by which models of a kind are usually compared, or "" if there is none.
func MainMetric(metrics artifact.MetricValues) string {
	// The first of these that has a finite value is chosen.
	for _, name := range strings.Fields("loss auc accuracy poisson_deviance gamma_deviance tweedie_deviance " +
		"pinball_loss rmse perplexity explained ndcg_at_10") {
		if x, ok := metrics[name]; ok && !math.IsNaN(x) && !math.IsInf(x, 0) {
			return name
		}
	}
	return ""
}
