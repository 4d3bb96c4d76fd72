package coordinator

import (
	"fmt"
	"math"
	"strconv"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
)

// judge says where a job ends. With run.stop the model is evaluated after each epoch.
// When the metric has not improved for run.stop.patience epochs in a row, the job ends
// with the model of the best epoch. All of this follows from the scores. They have the
// same bits whenever they are taken. So a job that goes back to a checkpoint, or is
// resumed, decides the same.
type judge struct {
	data   *data
	scores []Score     // of the epochs that were judged, in order
	best   int         // the epoch with the best score, from 1; 0 while there is none
	over   bool        // no more epochs are judged: the job ends with the model of epoch best
	ended  param.Round // the round before which a full-batch method has ended by itself; 0 while it goes on
}

// Score is a metric. In JSON it keeps all of its bits, and may be NaN or infinite.
type Score float64

// MarshalText implements [encoding.TextMarshaler].
func (s Score) MarshalText() ([]byte, error) {
	return strconv.AppendFloat(nil, float64(s), 'g', -1, 64), nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *Score) UnmarshalText(text []byte) error {
	x, err := strconv.ParseFloat(string(text), 64)
	*s = Score(x)
	return err
}

// judging reports whether evaluations are those between epochs, and not the last one.
func (j *judge) judging() bool { return j.data.plan.Job.Run.Stop != nil && !j.over }

// target returns the round up to which the workers train now: the end of the next epoch that
// is to be judged, or the end of the run.
func (j *judge) target() param.Round {
	p := j.data.plan
	switch {
	case j.ended > 0:
		return j.ended
	case p.Job.Run.Stop == nil:
		return p.Rounds
	case j.over:
		return p.PerEpoch * param.Round(j.best)
	}
	return p.PerEpoch * param.Round(len(j.scores)+1)
}

// epochs returns how many epochs the model has learned at the target.
func (j *judge) epochs() int { return int(j.target() / j.data.plan.PerEpoch) }

// set returns the rows that the scores are measured on.
func (j *judge) set() plan.Set {
	if j.data.test != nil {
		return plan.SetTest
	}
	return plan.SetHoldout
}

// verdict takes the score of an epoch. Then it begins the next epoch, or keeps the best one.
func (m *Machine) verdict() {
	sums, err := m.units.merge(&m.data)
	if err != nil {
		m.fail(err)
		return
	}
	j, stop := &m.judge, m.job.Run.Stop
	metrics := sums[j.set()].Metrics()
	x, ok := metrics[stop.Metric]
	if !ok { // it is left out where it is no number
		x = math.NaN()
	}
	j.score(stop, Score(x))
	n := len(j.scores)
	m.note(Event{Kind: "evaluation", Routine: true, Epoch: n, Set: j.set(), Metrics: metrics, Message: fmt.Sprintf("epoch %d, %s", n, describeMetrics(j.set(), metrics))})
	m.units.list = nil
	if n < m.job.Run.Epochs && n-j.best < stop.Patience {
		m.crew.dismiss() // the next epoch begins on the ranges as they are
		m.enter(Training)
		return
	}
	m.keepBest(fmt.Sprintf("%s was best after epoch %d, of %d: its model is kept", stop.Metric, j.best, n))
}

// keepBest ends the judging, and goes back to the best epoch if it is not the last one.
func (m *Machine) keepBest(why string) {
	j := &m.judge
	j.over = true
	m.note(Event{Kind: "stop", Epoch: j.best, Message: why})
	if j.best == len(j.scores) && m.phase == Evaluating {
		m.startEvaluation()
		return
	}
	m.backup.drop(param.Version(m.judge.target()))
	m.rewind()
	m.recovery.until = 0 // the rounds do not return to where they were
}

// diverged ends a job whose model has values that are no numbers. If an epoch was judged
// before, the job ends with the best one. Otherwise it fails, and says how the loss went.
func (m *Machine) diverged(err error) {
	if m.failTrial() {
		return
	}
	if j := &m.judge; m.judge.judging() && j.best > 0 && linalg.FiniteScalar(float64(j.scores[j.best-1])) {
		m.keepBest(fmt.Sprintf("%v; %s was best after epoch %d: its model is kept", err, m.job.Run.Stop.Metric, j.best))
		return
	}
	if first := m.ranges.status[0]; len(first.Tallies) > 0 {
		err = fmt.Errorf("%w; the loss of epoch %d was %.5g", err, len(first.Tallies), first.lastLoss())
	}
	m.fail(err)
}

// score notes the metric of an epoch.
func (j *judge) score(stop *job.Stop, x Score) {
	j.scores = append(j.scores, x)
	if j.best == 0 {
		j.best = 1
		return
	}
	gain := j.scores[j.best-1] - x
	if stop.HigherIsBetter() {
		gain = -gain
	}
	if math.IsNaN(float64(j.scores[j.best-1])) || float64(gain) > stop.MinDelta {
		j.best = len(j.scores)
	}
}

// restore takes the scores that a checkpoint was written with, up to its version.
func (j *judge) restore(scores []Score, v param.Version) {
	*j = judge{data: j.data}
	p := j.data.plan
	for i, x := range scores {
		if p.Job.Run.Stop != nil && p.PerEpoch*param.Round(i+1) <= param.Round(v) {
			j.score(p.Job.Run.Stop, x)
		}
	}
}
