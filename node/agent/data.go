package agent

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"parley/datashard"
	"parley/datashard/connector/stage"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
	"parley/trainer"
)

// jobData is a trainer's access to the datasets of a job. It scans, fits and samples them, applies the models of a task to
// them, and exchanges their rows with other trainers.
type jobData struct {
	*jobScope
	memory *trainerMemory
	user   *userModel

	opening     sync.Mutex // held while data is opened, so that it is opened once
	mu          sync.Mutex // guards train and test until they are set
	train, test *datashard.Scanner
	secondFit   bool                  // of data.refit, which must not share the datasets of the first; set before they are opened
	tables      [2]*plan.TableVersion // of train and test; nil for plain files
	staged      []stagedFolder        // from which the datasets are read; guarded by mu

	tuning struct {
		sync.Mutex                 // held while the sample is read, so that it is read once
		run        plan.TuningFunc // holds the sample, from the first round of tuning until training begins
	}
	early     earlyParsing
	task      taskState
	peers     peerSet
	fetching  sync.Mutex // held while parts are fetched, since the order to prepare may come before that has ended
	parts     *partRelay
	fitPasses sync.Map // of *datashard.FitPass, by the key of fitPass
	peerTasks sync.Map // of *peerTask, by the key of await
	// decodeTicks increases while a split is being decoded, here or on a trainer that this one waits for. It is added
	// to each worker's activity counter, so that a worker that waits for decoding does not count as stalled.
	decodeTicks atomic.Uint64
	recalled    atomic.Bool // the cache on disk has spared some scanning or fitting
}

func (w *jobData) close() {
	w.user.close()
	w.task.close()
	w.endFitting()
	if w.train != nil {
		w.agent.config.Library.release(w.cacheKey("train"))
	}
	if w.test != nil {
		w.agent.config.Library.release(w.cacheKey("test"))
	}
}

// open lists the data of a job, once.
func (w *jobData) open(j *job.Job) error {
	j, err := w.user.described(j)
	if err != nil {
		return err
	}
	w.opening.Lock()
	defer w.opening.Unlock()
	train, test := w.train, w.test
	w.secondFit = j.Refitted != nil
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
	return cmp.Or(wrap("data.train", trainErr), wrap("data.test", testErr))
}

// dataset returns the training or the test data, nil if it is not open yet.
func (w *jobData) dataset(test bool) *datashard.Scanner {
	w.mu.Lock()
	defer w.mu.Unlock()
	if test {
		return w.test
	}
	return w.train
}

// clusterDecodedBytes is how many bytes of decoded splits a trainer in a cluster keeps in memory. The rest goes to
// files in its data directory, which the page cache serves nearly as fast.
const clusterDecodedBytes = 16 << 20

// clusterDecoders is assumed for datashard.Options.Decoders, since the trainer that lists the data knows no others yet.
const clusterDecoders = 32

// openDataset opens a dataset. If it comes from a store or a catalog, the version of its table is stored in *found.
func (w *jobData) openDataset(set string, source job.Source, j *job.Job, found **plan.TableVersion) (*datashard.Scanner, error) {
	config, data := &w.agent.config, &j.Data
	options := datashard.Options{TempDir: config.DataDir, Remote: config.Remote, Permit: config.Permit, Address: config.Bind,
		Peers: w.fetchRows(set == "test"), Trainers: w.peers.count, Progress: func() { w.decodeTicks.Add(1) }}
	if data.Cache == "on" {
		options.Blocks, options.Recalled = config.Blocks, func() { w.recalled.Store(true) }
	}
	options.Decoders = runtime.GOMAXPROCS(0) / 2 // a split of a table takes two cores
	if !config.Embedded {
		options.MemoryLimit, options.Decoders = clusterDecodedBytes, clusterDecoders
	}
	return config.Library.acquire(w.cacheKey(set), func() (_ *datashard.Scanner, err error) {
		defer w.agent.recoverCall(w.ctx, string(w.id), &err) // so that the cache entry is released
		if err := w.checkPaths(j, source); err != nil {
			return nil, err
		}
		options.Uploads, err = w.openUploads(j, set, &source)
		if err != nil {
			return nil, err
		}
		table, err := w.resolveTable(source, data.Stage)
		if err != nil {
			return nil, err
		}
		if table != nil {
			*found, source = table, table.Pin(source)
		}
		if stage.Wrote(data.Stage, source.Path.Full()) { // by this node or another one
			options.Permit = options.Permit.Also(source.Path.Full())
			w.mu.Lock()
			w.staged = append(w.staged, stagedFolder{data.Stage, stage.FolderOf(source.Path.Full())})
			w.mu.Unlock()
		}
		if j.Task != nil {
			s, err := w.taskSource(j, set == "test", source)
			if err != nil {
				return nil, err
			}
			return datashard.Start(w.ctx, s, options)
		}
		s := trainingSource(j, source)
		s.Test = set == "test" // a staged source no longer has the path that the job gives it
		return datashard.Start(w.ctx, s, options)
	})
}

// trainingSource describes a dataset of a training job, and how the job's model kind and method read it.
func trainingSource(j *job.Job, source job.Source) datashard.Source {
	s := stage.DatasetSource(source, &j.Data)
	s.Spec = datastats.SpecFor(j)
	// A user's own model is evaluated on a sample of its training rows, so one epoch is all that reads them.
	s.ReadOnce = j.Method().ReadsOnce || j.Model.About().RunsCode && j.Run.Epochs == 1
	s.ShortRuns = j.Model.About().ShortRuns
	s.InOrder, s.ByRuns = readsInOrder(j) && j.Data.Text == nil, j.Model.About().Gradients && j.Data.Text == nil
	return s
}

// readsInOrder reports whether the workers of a job will probably read consecutive shards in passes.
func readsInOrder(j *job.Job) bool {
	return j.ExpectsFullBatch() && !j.Model.About().IDsOnly && j.Data.Group == ""
}

// resolveTable returns what a store or a catalog has for a dataset, nil for other data.
func (w *jobData) resolveTable(s job.Source, stageDir string) (*plan.TableVersion, error) {
	permit := w.agent.config.Permit
	_, command := s.Path.Command()
	switch {
	case s.Catalog != "":
		if err := permit.Read(s.Catalog.Full()); err != nil {
			return nil, fmt.Errorf("catalog: %w", err)
		}
		return stage.Locate(w.ctx, s)
	case !command && !s.Path.IsStore():
		return nil, nil
	case !command:
		if err := permit.Read(s.Path.Full()); err != nil {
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

func (w *jobData) stagingArea(dir string) stage.Area {
	config := &w.agent.config
	return stage.Area{Dir: dir, Limit: config.StageLimit, Open: config.Checkpoints, Temp: config.DataDir}
}

// stagedFolder is a directory of staged rows in a job's data.stage.
type stagedFolder struct{ stage, name string }

// releaseStaged deletes the staged rows that the job has read, unless a later job can reuse them. Its work must have
// stopped.
func (w *jobData) releaseStaged() {
	w.mu.Lock()
	folders := w.staged
	w.mu.Unlock()
	for _, f := range folders {
		if w.agent.config.Permit.Write(f.stage) == nil {
			w.stagingArea(f.stage).Release(w.agent.ctx, f.name)
		}
	}
}

// stage writes the rows of a store or a command to files.
func (w *jobData) stage(s job.Source, dir string) (*plan.TableVersion, error) {
	place := w.stagingArea(dir)
	if command, is := s.Path.Command(); is {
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
	table := &plan.TableVersion{Kind: "store", Staged: folder, Format: "parquet"}
	if m.Snapshot != nil {
		table.Snapshot = *m.Snapshot
	}
	return table, nil
}

// cacheKey is the key of a job's dataset in the dataset cache. Outside an embedded cluster a dataset
// belongs to one runner, through which it reaches other trainers.
func (w *jobData) cacheKey(set string) string {
	if w.agent.config.Embedded {
		return fmt.Sprintf("%s/%s/%t", w.id, set, w.secondFit)
	}
	return fmt.Sprintf("%s/%s/%p", w.id, set, w)
}

// fit reads all rows of units and tells what was found in each.
func (w *jobData) fit(m *parleyv1.Fit) {
	w.peers.update(m.GetTrainers(), m.GetPass())
	w.group.Go(func() {
		if err := w.runUnits(m); err != nil && w.ctx.Err() == nil {
			for _, u := range m.GetUnits() { // the coordinator ignores this for units that are already done
				w.fitted(&parleyv1.Fitted{Unit: u, Fault: parleyv1.FaultOf(err)})
			}
		}
	})
}

func (w *jobData) runUnits(m *parleyv1.Fit) error {
	j, err := job.Decode(m.GetSpec())
	if err != nil {
		return err
	}
	if j.Task != nil && j.Task.NoRows {
		return w.runTask(j, m)
	}
	if err := w.open(j); err != nil {
		return err
	}
	units := m.GetUnits()
	if len(units) > 0 && units[0].GetSet().IsScan() {
		return w.scanUnits(m)
	}
	if j.Task != nil {
		return w.runTask(j, m)
	}
	if len(units) == 0 || units[0].GetSet().IsSample() { // an order without units only has the transform decoded and rows parsed ahead of training
		return w.sampleUnits(j, m)
	}
	return w.fitUnits(j, m)
}

// groupUnits groups up to most units of the training or of the test data, whose statistics the trainer merges to
// relieve the coordinator. Groups shrink towards the end, so that the cores finish together.
func groupUnits(units []*parleyv1.Unit, most, cores int) (groups [][]*parleyv1.Unit) {
	for len(units) > 0 {
		n, set := 1, units[0].GetSet()
		merges := set == plan.SetTrain || set == plan.SetTest
		for merges && n < min(most, len(units)/cores) && units[n].GetSet() == set {
			n++
		}
		groups, units = append(groups, units[:n]), units[n:]
	}
	return groups
}

// eachUnit calls do for units in parallel, up to the first error, and sends their results.
func (w *jobData) eachUnit(units []*parleyv1.Unit, do func(context.Context, plan.Unit) (result []byte, bad any, err error)) error {
	return w.eachGroup(groupUnits(units, 1, 1), func(ctx context.Context, set plan.Set, numbers []int) ([]byte, any, error) {
		return do(ctx, plan.Unit{Set: set, Number: numbers[0]})
	})
}

// eachGroup is eachUnit with one result for each group of units.
func (w *jobData) eachGroup(groups [][]*parleyv1.Unit, do func(context.Context, plan.Set, []int) ([]byte, any, error)) error {
	group, ctx := panics.WithContext(w.ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for _, units := range groups {
		group.Go(func() error {
			numbers := buffer.Map(units, func(u *parleyv1.Unit) int { return int(u.GetNumber()) })
			result, bad, err := do(ctx, units[0].GetSet(), numbers)
			if err == nil {
				w.fitted(&parleyv1.Fitted{Unit: units[0], Merged: units[1:], Fit: result, Bad: rpc.Pack(bad)})
			}
			return err
		})
	}
	return group.Wait()
}

func (w *jobData) fitted(m *parleyv1.Fitted) {
	m.Cached = w.recalled.Load()
	w.send(m)
}

// wrap names the job key or the file that an error is about. It returns nil for nil.
func wrap(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", name, err)
}

// loader returns the loader of a packed manifest, and that manifest, which lacks a large transform. The features
// are fitted by then.
func (w *jobData) loader(d *datashard.Scanner, packed []byte) (*datashard.Loader, *plan.Manifest, error) {
	w.endFitting()
	m, err := rpc.UnpackManifest(packed)
	var t *datashard.DecodedTransform
	if err == nil && len(m.Parts()) > 0 {
		t, err = w.decodeTransform(m)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("manifest: %w", err)
	}
	rows, err := d.Loader(w.ctx, m, t)
	return rows, m, err
}

// openLoaders gives a host's configuration the datasets of a job, and returns the manifest of the training data.
func (w *jobData) openLoaders(j *job.Job, m *parleyv1.Prepare, config *trainer.Config) (train *plan.Manifest, err error) {
	w.endTuning()
	if err := w.open(j); err != nil {
		return nil, err
	}
	rows, train, err := w.loader(w.train, m.GetTrain())
	if err != nil {
		return nil, fmt.Errorf("data.train: %w", err)
	}
	config.Train = rows
	if train.Expansion != nil {
		config.Train = rows.Expanded()
	}
	if w.test != nil {
		config.Test, config.Held, err = w.loader(w.test, m.GetTest())
		if err != nil {
			return nil, fmt.Errorf("data.test: %w", err)
		}
	}
	return train, nil
}
