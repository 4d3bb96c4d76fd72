package trainer

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync"

	"parley/internal/linalg/parallel"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file reads and evaluates the data of ranking jobs (data.group), whose loss and metrics need all rows of a group,
// such as a query, together. Boosted trees call Host.ReadGroups for their training rows, and evaluator calls
// evaluateGroups. See docs/adr/0058-ranking.md.
//
// A group belongs to the worker whose number is its key modulo the number of workers. A set is the training rows, the
// holdout or the test data, of which the first two share a dataset. An evaluation unit is what the coordinator gives a
// trainer to evaluate: here the groups that one worker has in one set.

// shuffler is a ShardLoader that can get the rows of some groups from the trainers that have parsed them.
type shuffler interface {
	// EachRun calls add, possibly concurrently, with runs of rows that include those of the wanted groups.
	EachRun(ctx context.Context, wanted batch.KeySet, add func(batch.Selection)) error
}

// GroupRows are some rows of a job with data.group that belong to one set and one worker.
type GroupRows struct {
	// CSR has the rows, with the key of each row's group in Groups.
	batch.CSR
	// Set is the set that the rows belong to.
	Set plan.Set
	// Worker is the worker that their groups belong to.
	Worker param.Worker
	// Positions has the number of each row in its dataset.
	Positions []int64
}

// ReadGroups reads those rows of some sets whose groups belong to some distinct workers. A group's rows may be
// anywhere, so that takes one pass over each dataset. add gets the rows in any order, and concurrently only for
// different workers. They are valid during the call.
func (h *Host) ReadGroups(ctx context.Context, sets []plan.Set, workers []param.Worker,
	add func(*GroupRows) error) error {
	return h.data.readGroups(ctx, sets, workers, add)
}

// readGroups implements Host.ReadGroups.
func (d *datasets) readGroups(ctx context.Context, sets []plan.Set, workers []param.Worker,
	add func(*GroupRows) error) error {
	r := &groupReader{data: d, workers: workers, add: add, adding: make([]sync.Mutex, d.config.Plan.Job.Run.Workers)}
	r.buffers.New = func() any { return new(GroupRows) }
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	// The KeySet has a character for each worker of the job, which is '1' if its groups are wanted.
	wanted := slices.Repeat([]byte{'0'}, len(r.adding))
	for _, w := range workers {
		wanted[w] = '1'
	}
	// All sets but the test set are in the training data, so one pass serves them together.
	for _, test := range []bool{false, true} {
		r.sets = slices.DeleteFunc(slices.Clone(sets), func(s plan.Set) bool { return (s == plan.SetTest) != test })
		if len(r.sets) == 0 {
			continue
		}
		_, shards := d.dataOf(r.sets[0])
		err := shards.(shuffler).EachRun(ctx, batch.KeySet(wanted), func(rows batch.Selection) {
			if err := r.divide(rows.CSR); err != nil {
				fail(err)
			}
		})
		if err = cmp.Or(context.Cause(ctx), err); err != nil {
			return err
		}
	}
	return nil
}

// groupReader is the state of one call of ReadGroups. Several goroutines may call divide at once.
type groupReader struct {
	// data says which rows belong to a set.
	data *datasets
	// sets are the wanted sets of the dataset that is being read.
	sets []plan.Set
	// workers are the workers whose groups are wanted.
	workers []param.Worker
	// add is the caller's function that receives the rows.
	add func(*GroupRows) error
	// adding has a lock for each worker of the job, which is held while add runs for that worker.
	adding []sync.Mutex
	// buffers is a pool of *GroupRows.
	buffers sync.Pool
}

// divide passes rows on by set and worker. A group belongs to a worker by its key, which is a hash.
func (r *groupReader) divide(rows *batch.CSR) error {
	own := r.buffers.Get().(*GroupRows)
	defer r.buffers.Put(own)
	for _, own.Set = range r.sets {
		lists := make([][]int, len(r.adding))
		belongs := r.data.rowFilter(own.Set, rows)
		for i, group := range rows.Groups {
			if w := group % uint64(len(lists)); belongs(i) {
				lists[w] = append(lists[w], i)
			}
		}
		for _, own.Worker = range r.workers {
			if err := r.deliver(own, rows, lists[own.Worker]); err != nil {
				return err
			}
		}
	}
	return nil
}

// deliver passes the listed rows on in own, in batches of about a shard, which bounds the memory for each.
func (r *groupReader) deliver(own *GroupRows, rows *batch.CSR, list []int) error {
	const batchRows = 1024
	r.adding[own.Worker].Lock()
	defer r.adding[own.Worker].Unlock()
	for some := range slices.Chunk(list, batchRows) {
		own.take(rows, some)
		if err := r.add(own); err != nil {
			return err
		}
	}
	return nil
}

// take replaces the rows by copies of the listed ones.
func (g *GroupRows) take(rows *batch.CSR, list []int) {
	g.Reset()
	g.Reserve(0, 0) // adds the leading 0 of Offsets if that is missing
	g.Positions = g.Positions[:0]
	for _, i := range list {
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]
		g.AddRow(rows, i, rows.Columns[lo:hi], rows.Values[lo:hi])
		g.Groups = append(g.Groups, rows.Groups[i])
		g.Positions = append(g.Positions, rows.FirstRow+int64(i))
	}
}

// groupUnit is an evaluation unit of a job with data.group. It has the groups of the worker with its number.
type groupUnit struct {
	// rows has the scored rows in their order of arrival, in memory that may be backed by a file. A group is complete
	// only after the whole pass.
	rows CacheList[metric.GradedRow]
	// sum receives the metrics of the groups.
	sum *metric.Summary
}

// evaluateGroups is Host.Evaluate for a job with data.group. It scores the rows of all units in one pass, and then
// computes the metrics of each unit group by group.
func (e *evaluator) evaluateGroups(ctx context.Context, model evaluationModel, units []plan.Unit) error {
	var sets []plan.Set
	var workers []param.Worker
	found := map[plan.Unit]*groupUnit{}
	for _, u := range units {
		sets = append(sets, u.Set)
		workers = append(workers, param.Worker(u.Number))
		found[plan.Unit{Set: u.Set, Number: u.Number}] = &groupUnit{sum: e.data.newSummary(u.Set)}
	}
	slices.Sort(sets)
	slices.Sort(workers)
	err := e.data.readGroups(ctx, slices.Compact(sets), slices.Compact(workers), func(rows *GroupRows) error {
		if u := found[plan.Unit{Set: rows.Set, Number: int(rows.Worker)}]; u != nil {
			return u.score(e.config, model, &rows.CSR)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return parallel.Try(ctx, len(units), func(_ context.Context, i int) error {
		u := found[plan.Unit{Set: units[i].Set, Number: units[i].Number}]
		// The memory of u.rows is valid only while u is reachable.
		defer runtime.KeepAlive(u)
		for _, g := range metric.GroupsOf(u.rows.Items) {
			u.sum.AddGroup(g)
		}
		e.config.Report(Outcome{Unit: &units[i], Summary: u.sum})
		return nil
	})
}

// score adds rows with their scores to the unit, except those of weight 0, whose features were not read.
func (u *groupUnit) score(c *Config, model evaluationModel, rows *batch.CSR) error {
	outcomes := make([]metric.Outcome, 0, rows.Rows())
	// A recorder is a summary that lists each row's prediction, label and weight instead of adding them up. Unknown
	// counts the nonzeros in columns that the model lacks.
	recorder := metric.NewRecorder(&outcomes)
	model.Evaluate(rows, func(int) bool { return true }, model.weights, recorder)
	u.sum.Unknown += recorder.Unknown
	// The text names the memory in the error if there is no room for it.
	if err := u.rows.Grow(c, len(outcomes), "the scores"); err != nil {
		return err
	}
	for i := range outcomes {
		if o := &outcomes[i]; o.Weight > 0 {
			u.rows.Items = append(u.rows.Items, o.InGroup(rows.Groups[i]))
		}
	}
	return nil
}
