package versions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/storage/checkpoint"
)

// place is an output in a directory, which the code takes for an object store if remote is set.
type place struct {
	t      *testing.T
	dir    string
	remote bool
	// Each operation counts as a step. That with the number failAt fails, and so do all later ones if dies is set, as
	// if the process had been killed. If late is set, the failing operation has taken effect, but its response is lost.
	steps, failAt int
	dies, late    bool
}

const bucket = "test://bucket"

var errInjected = errors.New("injected fault")

func newPlace(t *testing.T, remote bool) *place {
	return &place{t: t, dir: t.TempDir(), remote: remote}
}

// bothPlaces runs a test on a disk and in an object store.
func bothPlaces(t *testing.T, test func(*testing.T, *place)) {
	for name, remote := range map[string]bool{"disk": false, "store": true} {
		t.Run(name, func(t *testing.T) { test(t, newPlace(t, remote)) })
	}
}

func (p *place) path() string {
	if p.remote {
		return bucket + "/out"
	}
	return filepath.Join(p.dir, "out")
}

func (p *place) openStore(path string) (checkpoint.Store, error) {
	return faultyStore{checkpoint.Folder(strings.Replace(path, bucket, p.dir, 1)), p}, nil
}

func (p *place) open() *Output {
	o := panics.Must(Open(p.path(), p.openStore))
	if !p.remote { // some changes bypass the store
		o.BeforeChange = func() error { return p.step(func() error { return nil }) }
	}
	return o
}

func (p *place) step(do func() error) error {
	p.steps++
	switch {
	case p.failAt == 0 || p.steps < p.failAt || p.steps > p.failAt && !p.dies:
		return do()
	case p.steps == p.failAt && p.late:
		_ = do()
	}
	return errInjected
}

type faultyStore struct {
	checkpoint.Store
	place *place
}

func (s faultyStore) Write(ctx context.Context, name string, write func(io.Writer) error) error {
	return s.place.step(func() error { return s.Store.Write(ctx, name, write) })
}

func (s faultyStore) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	return s.place.step(func() error { return bucketStore{s.Store}.Create(ctx, name, write) })
}

// bucketStore is a directory with the conditional write of an object store.
type bucketStore struct{ checkpoint.Store }

func (s bucketStore) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	if f, err := s.Open(ctx, name); err == nil {
		f.Close()
		return fs.ErrExist
	}
	return s.Write(ctx, name, write)
}

func (s faultyStore) Remove(ctx context.Context, name string) error {
	return s.place.step(func() error { return s.Store.Remove(ctx, name) })
}

func (s faultyStore) List(ctx context.Context, prefix string) (names []string, err error) {
	return names, s.place.step(func() (err error) {
		names, err = s.Store.List(ctx, prefix)
		return err
	})
}

func (s faultyStore) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := s.place.step(func() error { return nil }); err != nil {
		return nil, err
	}
	return s.Store.Open(ctx, name)
}

// files returns the content of all files of the output.
func (p *place) files() map[string]string { return filesIn(filepath.Join(p.dir, "out")) }

func filesIn(dir string) map[string]string {
	all, root := map[string]string{}, os.DirFS(dir)
	_ = fs.WalkDir(root, ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			all[name] = string(panics.Must(fs.ReadFile(root, name)))
		}
		return nil
	})
	return all
}

// clone returns a copy without faults.
func (p *place) clone() *place {
	c := newPlace(p.t, p.remote)
	if err := os.CopyFS(c.dir, os.DirFS(p.dir)); err != nil {
		p.t.Fatal(err)
	}
	return c
}

// served returns the day of the model that a reader of the output gets, or 0 if there is none. It must be whole.
func (p *place) served() int {
	p.t.Helper()
	path := p.path()
	if p.remote {
		healthy := &place{dir: p.dir}
		path = strings.Replace(Resolve(p.t.Context(), path, healthy.openStore), bucket, p.dir, 1)
	}
	m, err := artifact.Verify(path)
	if errors.Is(err, artifact.ErrNoModel) {
		return 0
	} else if err != nil {
		p.t.Fatalf("the current model is not whole: %v", err)
	}
	return dayOf(m.DataSHA256)
}

// summary returns the numbers of the versions with their days, and the day of the rejected model.
func (p *place) summary() string {
	h := panics.Must(p.open().History(p.t.Context()))
	var parts []string
	for _, v := range h.Versions {
		parts = append(parts, fmt.Sprintf("%d:day%d", v.Number, dayOf(v.Report.DataSHA256)))
	}
	if h.Rejected != nil {
		parts = append(parts, fmt.Sprintf("rejected:day%d", dayOf(h.Rejected.DataSHA256)))
	}
	return strings.Join(parts, " ")
}

func dayOf(dataSHA256 string) (day int) {
	fmt.Sscanf(dataSHA256, "day %d", &day)
	return day
}

// modelOf saves a model that differs for each day. Those of odd days have a further file.
func modelOf(t *testing.T, output string, day int, jobText string) *artifact.Model {
	j := panics.Must(job.Parse("job.yaml", []byte(jobText), nil))
	model := &artifact.Model{Kind: j.Model.Kind, Job: j.Canonical(), Columns: 1, DataSHA256: fmt.Sprint("day ", day),
		Tensors: []artifact.Tensor{{Name: "bias", DType: artifact.Float32, Shape: []int64{1}},
			{Name: "weights", DType: artifact.Float32, Shape: []int64{1}}}}
	if j.Model.RowLoss().Labels.AreClasses() {
		model.Labels = []float32{0, 1}
	}
	files := map[string][]byte{}
	if day%2 == 1 {
		files[artifact.VocabularyFile] = []byte("x\n")
	}
	fill := func(w *artifact.Writer) error { return w.Float32([]float32{0, float32(day)}) }
	return panics.Must(artifact.Save(output, model, files, fill, true))
}

const regression = "{data: {train: /in.csv, label: y}, model: linear, output: /out}"

// gate is the requirement of the tests, which a day's model meets unless it is given another r2.
var gate = &job.Publish{Require: "r2>=0.5, difference.rmse<=0", Keep: 2}

// trained returns the result of a job on the rows of a day, which was compared with the output's current version.
func (p *place) trained(day int, r2 float64, h *History) Entry {
	dir := p.t.TempDir()
	model := modelOf(p.t, dir, day, regression)
	if err := os.WriteFile(filepath.Join(dir, artifact.EventsFile), fmt.Appendln(nil, "day", day), 0o644); err != nil {
		p.t.Fatal(err)
	}
	c := &artifact.Comparison{Set: plan.SetHoldout, Measures: artifact.MetricValues{"r2": r2}}
	if current := h.Current(); current != nil {
		c.Against, c.AgainstSHA256 = current.Version, current.ModelSHA256
		c.Measures["difference.rmse"] = 0
	}
	report := reportOf(model)
	report.Window = &plan.Window{Key: "day", First: "1", Last: fmt.Sprint(day), Partitions: day}
	report.Publication = &artifact.Publication{JobID: dir, Identity: "job", Comparison: c}
	report.Publication.Judge(gate.Requirements())
	return Entry{Model: model, Report: report, Logs: dir}
}

// train does with the output what parley train does.
func (p *place) train(day int, r2 float64) error {
	ctx, o := p.t.Context(), p.open()
	if _, err := o.Settle(ctx); err != nil {
		return err
	}
	h, err := o.History(ctx)
	if err != nil {
		return err
	}
	for _, earlier := range h.Runs() {
		if earlier.Publication.Identity == "job" && dayOf(earlier.DataSHA256) == day && !h.IsSuperseded(earlier) {
			return o.FinishPruning(ctx, h, earlier, gate)
		}
	}
	_, err = o.Submit(ctx, p.trained(day, r2, h), gate, false)
	return err
}

func (p *place) mustTrain(days ...int) {
	p.t.Helper()
	for _, day := range days {
		if err := p.train(day, 0.9); err != nil {
			p.t.Fatal(err)
		}
	}
}
