package agent

import (
	"context"
	"fmt"
	"runtime"

	"parley/datashard"
	"parley/datashard/stage"
	"parley/internal/compat"
	"parley/internal/datastats"
	"parley/internal/job"
	"parley/internal/panics"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rpc"
	parleyv1 "parley/proto/parley/v1"
)

// open lists the data of a job, once.
func (w *jobRunner) open(j *job.Job) error {
	w.memory.watch()
	w.opening.Lock()
	defer w.opening.Unlock()
	train, test := w.train, w.test
	var trainErr, testErr error
	var both panics.WaitGroup
	if test == nil && j.Data.Test != nil {
		both.Go(func() { test, testErr = w.openDataset("test", *j.Data.Test, j, &w.tables[1]) })
	}
	if train == nil {
		train, trainErr = w.openDataset("train", j.Data.Train, j, &w.tables[0])
	}
	both.Wait()
	w.mu.Lock()
	if w.train != train { // others read them without a lock, once they are set
		w.train = train
	}
	if w.test != test {
		w.test = test
	}
	w.mu.Unlock()
	if trainErr != nil {
		return fmt.Errorf("data.train: %w", trainErr)
	}
	if testErr != nil {
		return fmt.Errorf("data.test: %w", testErr)
	}
	return nil
}

// dataset returns the training or the test data, nil if it is not open yet.
func (w *jobRunner) dataset(test bool) *datashard.Scanner {
	w.mu.Lock()
	defer w.mu.Unlock()
	if test {
		return w.test
	}
	return w.train
}

// clusterDecodedBytes is how much of its decoded splits a trainer of a cluster keeps in memory. It has a
// data directory for the rest, which the page cache serves nearly as fast.
const clusterDecodedBytes = 16 << 20

// openDataset opens a dataset. It notes the table that a store or a catalog has for it.
func (w *jobRunner) openDataset(set string, source job.Source, j *job.Job, found **plan.TableVersion) (*datashard.Scanner, error) {
	config, data := &w.agent.config, &j.Data
	options := datashard.Options{TempDir: config.DataDir, Remote: config.Remote, Permit: config.Permit,
		Peers: w.fetchRows(set == "test"), Trainers: w.peers.count, Progress: func() { w.decodeTicks.Add(1) }}
	if data.Cache == "on" {
		options.Blocks = config.Blocks
	}
	if !config.Embedded {
		options.MemoryLimit = clusterDecodedBytes
	}
	return config.Library.acquire(w.cacheKey(set), func() (_ *datashard.Scanner, err error) {
		defer w.agent.recoverCall(w.ctx, string(w.id), &err) // so that the cache entry is released
		if err := w.checkPaths(j, source); err != nil {
			return nil, err
		}
		table, err := w.resolveTable(source, data.Stage)
		if err != nil {
			return nil, err
		}
		if table != nil {
			*found, source = table, table.Pin(source)
		}
		if stage.Wrote(data.Stage, source.Path) { // by this node or another one
			options.Permit = options.Permit.Also(source.Path)
		}
		if j.Task != nil {
			s, err := w.taskSource(j, set == "test", source)
			if err != nil {
				return nil, err
			}
			return datashard.Start(w.ctx, s, options)
		}
		s := stage.DatasetSource(source, data)
		if s.Spec, s.Legacy = datastats.SpecFor(j), !j.Has(compat.SplitScan); s.Legacy {
			return datashard.Open(w.ctx, s, options)
		}
		return datashard.Start(w.ctx, s, options)
	})
}

// resolveTable returns what a store or a catalog has for a dataset, nil for other data.
func (w *jobRunner) resolveTable(s job.Source, stageDir string) (*plan.TableVersion, error) {
	permit := w.agent.config.Permit
	_, command := job.Command(s.Path)
	switch {
	case s.Catalog != "":
		if err := permit.Read(s.Catalog); err != nil {
			return nil, fmt.Errorf("catalog: %w", err)
		}
		return stage.Locate(w.ctx, s)
	case !command && !job.IsStore(s.Path):
		return nil, nil
	case !command:
		if err := permit.Read(s.Path); err != nil {
			return nil, err
		}
	}
	if err := permit.Write(stageDir); err != nil {
		return nil, fmt.Errorf("rows are staged as files first: data.stage: %w", err)
	}
	return w.stage(s, stageDir)
}

// stagedParts is how many parts the rows of a store are read in.
const stagedParts = 8

// stage writes the rows of a store or a command to files.
func (w *jobRunner) stage(s job.Source, dir string) (*plan.TableVersion, error) {
	place := stage.Area{Dir: dir, Limit: w.agent.config.StageLimit, Open: w.agent.config.Checkpoints, Temp: w.agent.config.DataDir}
	if command, is := job.Command(s.Path); is {
		if !w.agent.config.Exec {
			return nil, param.Errorf(param.Invalid, "exec: this node does not allow jobs to run commands: start its agent with --allow-exec, or train without --cluster")
		}
		folder, err := place.Run(w.ctx, command)
		return &plan.TableVersion{Kind: "command", Staged: folder, Format: s.Format}, err
	}
	folder, m, err := place.Ensure(w.ctx, stage.RequestOf(&s, stagedParts))
	if err != nil {
		return nil, err
	}
	table := &plan.TableVersion{Kind: "store", Staged: folder, Format: "parquet", Warnings: m.Warnings}
	if m.Snapshot != nil {
		table.Snapshot = *m.Snapshot
	}
	return table, nil
}

// cacheKey is the key of a job's dataset in the dataset cache. Outside an embedded cluster a dataset
// belongs to one runner, through which it reaches other trainers.
func (w *jobRunner) cacheKey(set string) string {
	if w.agent.config.Embedded {
		return string(w.id) + "/" + set
	}
	return fmt.Sprintf("%s/%s/%p", w.id, set, w)
}

var errOlderCoordinator = param.Errorf(param.Invalid, "cannot fit features for a coordinator of an earlier release: upgrade the coordinators, and submit the job again")

// fit reads all rows of units and tells what was found in each. older says that the coordinator could not decode that.
func (w *jobRunner) fit(m *parleyv1.Fit, older bool) {
	w.peers.update(m.GetTrainers(), m.GetPass())
	w.group.Go(func() {
		err := errOlderCoordinator
		if !older {
			err = w.fitUnits(m)
		}
		if err != nil && w.ctx.Err() == nil {
			for _, u := range m.GetUnits() { // the coordinator has those that were done
				w.fitted(u, nil, err)
			}
		}
	})
}

func (w *jobRunner) fitUnits(m *parleyv1.Fit) error {
	j, err := job.Decode(m.GetSpec())
	if err != nil {
		return err
	}
	if err := w.open(j); err != nil {
		return err
	}
	units := m.GetUnits()
	if len(units) > 0 && plan.Set(units[0].GetSet()).IsScan() {
		return w.scanUnits(m)
	}
	if j.Task != nil {
		return w.runTask(j, m)
	}
	if len(units) == 0 || plan.Set(units[0].GetSet()).IsSample() { // an order without units only has the transform decoded ahead of training
		rows, train, err := w.loader(w.train, m.GetTrain())
		if err != nil {
			return err
		}
		return w.eachUnit(units, func(ctx context.Context, u *parleyv1.Unit) error { return w.sample(ctx, j, rows, train, u) })
	}
	train, err := w.fitter(w.train, m.GetTrain())
	if err != nil {
		return err
	}
	test, err := w.fitter(w.test, m.GetTest())
	if err != nil {
		return err
	}
	limit := datastats.Limit(datastats.SpecOf(&j.Data))
	return w.eachUnit(units, func(ctx context.Context, u *parleyv1.Unit) error { return w.fitUnit(ctx, train, test, u, limit) })
}

// eachUnit calls do for units in parallel, up to the first error.
func (w *jobRunner) eachUnit(units []*parleyv1.Unit, do func(context.Context, *parleyv1.Unit) error) error {
	group, ctx := panics.WithContext(w.ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for _, u := range units {
		group.Go(func() error { return do(ctx, u) })
	}
	return group.Wait()
}

func (w *jobRunner) fitUnit(ctx context.Context, train, test *datashard.Fitter, u *parleyv1.Unit, limit int64) error {
	data := train
	if plan.Set(u.GetSet()) == plan.SetTest {
		data = test
	}
	if data == nil {
		return param.Errorf(param.Invalid, "there is no unit %d of %s data", u.GetNumber(), u.GetSet())
	}
	if plan.Set(u.GetSet()) == plan.SetSplit {
		return w.countKeys(ctx, train, u)
	}
	part, err := data.Fit(ctx, plan.Unit{Number: int(u.GetNumber())}, limit)
	if err != nil {
		return fmt.Errorf("data.%s: %w", u.GetSet(), err)
	}
	w.fitted(u, part, nil)
	return nil
}

// countKeys sends what a pass of the search for the boundaries of data.split needs of a unit.
func (w *jobRunner) countKeys(ctx context.Context, train *datashard.Fitter, u *parleyv1.Unit) error {
	counts, err := train.CountKeys(ctx, plan.Unit{Number: int(u.GetNumber())})
	if err != nil {
		return fmt.Errorf("data.train: %w", err)
	}
	w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Fitted{Fitted: &parleyv1.Fitted{Job: string(w.id), Unit: u, Fit: counts, Bad: rpc.Pack(nil)}}})
	return nil
}

// fitted tells what was found in a unit.
func (w *jobRunner) fitted(u *parleyv1.Unit, part *datastats.UnitStats, err error) {
	answer := &parleyv1.Fitted{Job: string(w.id), Unit: u}
	if err == nil {
		answer.Bad = rpc.Pack(part.Bad)
		answer.Fit, err = part.Encode()
	}
	answer.Fault = rpc.Fault(err)
	w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Fitted{Fitted: answer}})
}

func (w *jobRunner) prepare(m *parleyv1.Prepare) {
	w.peers.update(m.GetTrainers(), m.GetPass())
	w.mu.Lock()
	w.routed = nil // the order has a later route
	w.mu.Unlock()
	w.group.Go(func() {
		err := w.setUp(m)
		w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Prepared{Prepared: &parleyv1.Prepared{Job: string(w.id), Fault: rpc.Fault(err)}}})
	})
}

// loader returns the loader of a packed manifest, and that manifest, which lacks a large transform.
func (w *jobRunner) loader(d *datashard.Scanner, packed []byte) (*datashard.Loader, *plan.Manifest, error) {
	m, compressed, err := rpc.UnpackManifest(packed)
	var t *datashard.DecodedTransform
	if err == nil && compressed != nil {
		t, err = w.agent.config.Library.decode(compressed)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("manifest: %w", err)
	}
	rows, err := d.Loader(w.ctx, m, t)
	return rows, m, err
}

// fitter returns the fitter of a packed manifest, or nil if the job has no such dataset.
func (w *jobRunner) fitter(d *datashard.Scanner, packed []byte) (*datashard.Fitter, error) {
	if d == nil {
		return nil, nil
	}
	m := new(plan.Manifest)
	if err := rpc.Unpack(packed, m); err != nil {
		return nil, fmt.Errorf("manifest: %w", err)
	}
	return d.Fitter(w.ctx, m)
}
