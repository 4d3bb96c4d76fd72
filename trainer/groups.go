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

// shuffler is a ShardLoader that can get the rows of some groups from the trainers that have parsed them.
type shuffler interface {
	EachRun(ctx context.Context, wanted batch.KeySet, add func(batch.Selection)) error
}

// GroupRows are some rows of a job with data.group that belong to one set and one worker.
type GroupRows struct {
	batch.CSR
	Set       plan.Set
	Worker    param.Worker
	Positions []int64 // of each row in its dataset
}

// ReadGroups reads those rows of some sets whose groups belong to some distinct workers. A group's rows may be anywhere, so
// that takes one pass over each dataset. add gets the rows in any order, and concurrently only for different workers.
// They are valid during the call.
func (h *Host) ReadGroups(ctx context.Context, sets []plan.Set, workers []param.Worker,
	add func(*GroupRows) error) error {
	return h.data.readGroups(ctx, sets, workers, add)
}

// readGroups implements Host.ReadGroups.
func (d *datasets) readGroups(ctx context.Context, sets []plan.Set, workers []param.Worker, add func(*GroupRows) error) error {
	r := &groupReader{data: d, workers: workers, add: add, adding: make([]sync.Mutex, d.config.Plan.Job.Run.Workers)}
	r.buffers.New = func() any { return new(GroupRows) }
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	wanted := slices.Repeat([]byte{'0'}, len(r.adding))
	for _, w := range workers {
		wanted[w] = '1'
	}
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

// groupReader is a call of ReadGroups.
type groupReader struct {
	data    *datasets
	sets    []plan.Set // those of the dataset that is being read
	workers []param.Worker
	add     func(*GroupRows) error
	adding  []sync.Mutex // one for each worker of the job
	buffers sync.Pool    // of *GroupRows
}

// divide passes rows on by set and worker. A group belongs to a worker by its key, which is a hash.
func (r *groupReader) divide(rows *batch.CSR) error {
	own := r.buffers.Get().(*GroupRows)
	defer r.buffers.Put(own)
	for _, own.Set = range r.sets {
		lists, belongs := make([][]int, len(r.adding)), r.data.rowFilter(own.Set, rows)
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
	g.Reserve(0, 0)
	g.Positions = g.Positions[:0]
	for _, i := range list {
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]
		g.AddRow(rows, i, rows.Columns[lo:hi], rows.Values[lo:hi])
		g.Groups, g.Positions = append(g.Groups, rows.Groups[i]), append(g.Positions, rows.FirstRow+int64(i))
	}
}

// groupUnit is an evaluation unit of a job with data.group. It has the groups of the worker with its number.
type groupUnit struct {
	rows CacheList[metric.GradedRow]
	sum  *metric.Summary
}

// evaluateGroups is Evaluate for a job with data.group.
func (e *evaluator) evaluateGroups(ctx context.Context, model evaluationModel, units []plan.Unit) error {
	var sets []plan.Set
	var workers []param.Worker
	found := map[plan.Unit]*groupUnit{}
	for _, u := range units {
		sets, workers = append(sets, u.Set), append(workers, param.Worker(u.Number))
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
	recorder := metric.NewRecorder(&outcomes)
	model.Evaluate(rows, func(int) bool { return true }, model.weights, recorder)
	u.sum.Unknown += recorder.Unknown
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
