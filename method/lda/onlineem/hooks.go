package onlineem

import (
	"fmt"
	"math"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/method/lda"
	"parley/method/topic"
	"parley/trainer"
)

// Hooks are the kind.Hooks of lda.
type Hooks struct{ topic.Hooks }

// Learner returns the model that computes the expected counts of mini-batches.
func (Hooks) Learner(p *plan.Plan, _ trainer.Model) trainer.Model {
	return lda.NewLearner(p.Job, p.TrainRows, p.Train.Columns, int64(p.PerEpoch))
}

// Conversion returns the conversion between the counts on the servers and the probabilities of a saved model.
func (Hooks) Conversion(j *job.Job) trainer.Finisher { return lda.New(j.Model.Topics) }

// EpochCost implements choice.CostEstimator. The distinct terms of a batch grow with about the power 3/4 of its documents.
func (Hooks) EpochCost(p *plan.Plan, _ int64) choice.EpochCost {
	const valueNanos, topicNanos, termBytes, mostEntries = 150, 1, 20, 50
	j, topics := p.Job, float64(p.Job.Model.Topics)
	perRow := choice.Values(p) / float64(max(1, p.TrainRows))
	terms := min(float64(p.Train.Columns), scaling.Distinct(2*perRow, float64(j.Run.Batch)))
	return choice.EpochCost{Nanos: choice.Values(p) * (valueNanos + float64(topics*topicNanos)),
		Bytes: float64(p.PerEpoch) * terms * (termBytes + min(topics, mostEntries))}
}

// EarliestEnd implements coordinator.EndEstimator. The first pass that can find convergence is the second one, or the
// one that has the round minRounds. The last pass follows it.
func (Hooks) EarliestEnd(p *plan.Plan) param.Round {
	j := p.Job
	if j.Model.Tolerance == 0 || j.Run.Stop != nil || j.IsStream() {
		return 0
	}
	m := Method{Job: j, PerEpoch: int64(p.PerEpoch)}
	passes := max(2, m.minRounds()/m.PerEpoch+1) + 1
	return param.Round(passes) * p.PerEpoch
}

// By default a pass has topicRounds rounds. It has fewer if a round would have under leastRoundRows rows, and more if a
// worker's batch would exceed mostTopicBatchRows. With few workers or a large corpus a batch may be larger, since its
// network cost grows only with its distinct terms.
const (
	topicRounds        = 16
	leastRoundRows     = 128
	mostTopicBatchRows = 512
	// Beyond smallCorpus documents, the size of a round grows with the square root of the corpus, and the tolerance
	// grows with the cost of a pass.
	smallCorpus = 1 << 15
	// A round is divided among more workers, up to mostWorkers, as long as each has leastWorkerRows of its rows. Each worker
	// pulls and pushes the frequent terms, which would outweigh the work on a smaller batch.
	leastWorkerRows, mostWorkers = 440, 64
)

// Defaults sets the batch size of lda, and reports its defaults.
func (h Hooks) Defaults(j *job.Job, p *plan.Plan) (*job.Job, []choice.Decision) {
	auto, m := j.AutoTopics, &j.Model
	if auto == nil {
		return j, nil
	}
	j, chosen := h.Hooks.Defaults(j, p)
	growth := 1.0
	if j.SparseCounts() {
		growth = min(max(float64(p.TrainRows)/smallCorpus, 1), 256)
	}
	if auto.Tolerance {
		m.Tolerance *= math.Round(min(growth, 20))
	}
	if auto.Batch {
		roundRows, workers := int64(smallCorpus/topicRounds*math.Sqrt(growth)), int64(j.Run.Workers)
		for p.Job.AutoWorkers && workers < mostWorkers && roundRows >= 2*workers*leastWorkerRows {
			workers *= 2
		}
		j.Run.Workers = int(workers)
		most := max(mostTopicBatchRows, roundRows/max(workers, 4))
		shard := plan.ShardRows(p.Train.Rows)
		shards := (int64(len(p.Train.Shards)) + workers - 1) / workers
		// The training rows of the worker that has the most.
		rows := max(1, min(shards*shard, p.Train.Rows)*p.TrainRows/p.Train.Rows)
		rounds := max(1, min(topicRounds, p.TrainRows/leastRoundRows), (rows+most-1)/most)
		j.Run.Batch = int((rows + rounds - 1) / rounds)
		often := fmt.Sprintf("about %d times", rounds)
		if rounds == 1 {
			often = "once"
		}
		chosen = append(chosen, choice.Decide("run.batch", j.Run.Batch,
			fmt.Sprintf("a pass over %d rows updates the topics %s", p.TrainRows, often)))
	}
	const learned = "learned from held-out documents during training"
	if m.Alpha == 0 && j.Run.Stop == nil {
		chosen = append(chosen, choice.Decide("model.alpha", "auto", learned))
	}
	if m.Eta == 0 && j.Run.Stop == nil {
		chosen = append(chosen, choice.Decide("model.eta", "auto", learned))
	}
	if auto.Passes {
		chosen = append(chosen, choice.Decide("model.passes", m.Passes,
			fmt.Sprintf("at most; early stopping ends training when a pass lowers the held-out perplexity by less than %.3g%%", 100*m.Tolerance)))
	}
	return j, chosen
}
