package custom

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"slices"
	"sync"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// heldTableValues is how many values of its tables a saved model keeps in memory. The others stay in their file.
const heldTableValues = 1 << 25

// predictionSeed is the seed of all predicted batches, so that a model with noise gives the same outputs each time.
const predictionSeed = 0

// leastBatch is the least size of the batches that are predicted, beside run.batch, for which the model has had memory.
// Smaller ones would mostly cost Python's overhead.
const leastBatch = 256

// Saved computes the outputs and the loss of a saved model.
type Saved struct {
	job     *job.Job
	module  *usermodel.Module
	forward *usermodel.Method
	keys    *keyMap
	archive []byte
	print   func(line string)
	dense   *tensorSet
	file    *artifact.TensorFile
	held    [][]float32 // by Module.Tables; nil for a table that stays in the file
	joiner  *joiner
	graphs  *graphs

	mu struct {
		sync.Mutex
		runner *Runner // nil until the first use
		closed bool
	}
}

// Open reads a saved model, whose job is j. It runs no code: the first call that needs a process starts one. print gets
// the lines that the processes print, and may be nil. The caller must close the model.
func Open(stored *artifact.Model, j *job.Job, print func(line string)) (_ *Saved, err error) {
	module := j.Model.Module
	if !describesTensors(module, stored) {
		return nil, param.Errorf(param.Corrupt, "%s: the model's job does not match its tensors: copy the model again", stored.Dir())
	}
	s := &Saved{job: onThisMachine(j), module: module, keys: newKeyMap(module), print: print, dense: new(tensorSet)}
	s.forward = module.Forward()
	s.prepareServing()
	if s.archive, err = stored.Read(artifact.CodeFile); err != nil {
		return nil, err
	}
	if s.file, err = stored.Params(); err != nil {
		return nil, err
	}
	if err := s.readTensors(); err != nil {
		s.file.Close()
		return nil, err
	}
	return s, nil
}

// describesTensors reports whether a description is complete, and is that of a saved model.
func describesTensors(module *usermodel.Module, stored *artifact.Model) bool {
	if module == nil || module.Encoding == nil || stored.Files[artifact.CodeFile] == "" ||
		slices.ContainsFunc(module.Tables, func(t usermodel.Table) bool { return module.DictionaryOf(t.Name) < 0 }) {
		return false
	}
	want := artifact.TensorsOf(kind.Of(stored.Kind).Layout(kind.ModelSizes{Named: kind.ModuleTensors(module)}))
	same := func(a, b artifact.Tensor) bool { return a.Name == b.Name && slices.Equal(a.Shape, b.Shape) }
	return slices.EqualFunc(want, stored.Tensors, same)
}

// onThisMachine returns the job with the interpreter of this machine, and with its CPU. The interpreter and the GPU of
// the training nodes may not be here.
func onThisMachine(j *job.Job) *job.Job {
	local := *j
	local.Model.Device = job.CPU
	if _, err := exec.LookPath(j.Model.Python); err != nil {
		local.Model.Python = ""
	}
	local.Model.Python = cmp.Or(os.Getenv(pythonVariable), local.Model.Python)
	return &local
}

func (s *Saved) readTensors() (err error) {
	s.dense.values = make([][]float32, len(s.module.Tensors))
	for i, t := range s.module.Tensors {
		if s.dense.values[i], err = s.file.Float32(t.Name); err != nil {
			return err
		}
	}
	s.held = make([][]float32, len(s.module.Tables))
	room := heldTableValues
	bySize := func(a, b tableKeys) int { return cmp.Compare(a.Len(), b.Len()) }
	for _, t := range slices.SortedStableFunc(slices.Values(s.keys.tables), bySize) {
		if room -= t.Len(); room < 0 {
			break
		}
		if s.held[t.position], err = s.file.Float32(t.TensorName()); err != nil {
			return err
		}
	}
	return nil
}

// use lends a process.
func (s *Saved) use(ctx context.Context, use func(*modelprocess.Process, *processState) error) error {
	runner, err := s.runner()
	if err != nil {
		return err
	}
	return runner.use(ctx, s.module, use)
}

func (s *Saved) runner() (_ *Runner, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed {
		return nil, param.Errorf(param.Retryable, "the model has been closed")
	}
	if s.mu.runner == nil {
		s.mu.runner, err = NewRunner(s.job, s.archive, Environment{Print: s.print})
	}
	return s.mu.runner, err
}

// UseGPU has the model compute on this machine's GPUs. It must be called before the first process starts.
func (s *Saved) UseGPU() { s.job.Model.Device = job.CUDA }

// Start waits until the first process is ready, so that its errors show before any rows are read.
func (s *Saved) Start(ctx context.Context) error {
	return s.use(ctx, func(*modelprocess.Process, *processState) error { return nil })
}

// Close ends the processes. It may be called more than once.
func (s *Saved) Close() {
	defer s.graphs.running.Wait()
	defer s.joiner.running.Wait() // its batches fail from now on
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.runner != nil {
		s.mu.runner.Close()
	}
	s.mu.runner, s.mu.closed = nil, true
	s.file.Close() // it was only read
}

// scatterOutput copies an output of a batch of so many rows to the given rows of dst.
func scatterOutput(dst []float32, rows []int, want *usermodel.Output, got []modelprocess.Output, batchRows int) error {
	at := slices.IndexFunc(got, func(o modelprocess.Output) bool { return o.Name == want.Name })
	if at < 0 {
		return param.Errorf(param.Invalid, "the model has not returned its output %s: "+
			"let it always return the same outputs", want.Name)
	}
	if shape := slices.Concat([]int64{int64(batchRows)}, want.Shape); !slices.Equal(got[at].Shape, shape) {
		return param.Errorf(param.Invalid, "the model's output %s has the shape %v, not %v: give it the same shape for every row",
			want.Name, got[at].Shape, shape)
	}
	n := usermodel.Elements(want.Shape)
	for i, row := range rows {
		copy(dst[row*n:][:n], got[at].Values[i*n:])
	}
	return nil
}

// BatchLoss is what the loss of a model gives for a batch.
type BatchLoss struct {
	Mean     float64            // NaN if the batch has no loss
	Reported map[string]float64 // the further numbers, by their names
}

// Loss computes one batch in evaluation mode. Bad rows are left out, and there must be others.
func (s *Saved) Loss(ctx context.Context, rows *batch.CSR, seed uint64) (loss BatchLoss, err error) {
	good := goodRows(rows)
	if len(good) == 0 {
		return loss, param.Errorf(param.Invalid, "there are no usable rows")
	}
	b := new(modelBatch)
	b.set(s.module.Encoding, rows.Values, startsOf(rows, good))
	request := b.request(modelprocess.Loss, seed)
	if err := s.readTables(request, b); err != nil {
		return loss, err
	}
	err = s.use(ctx, func(p *modelprocess.Process, has *processState) error {
		result, err := has.loss(ctx, p, s.dense, s.keys, b, request)
		loss = BatchLoss{result.Loss, result.Reported}
		return err
	})
	return loss, err
}

// goodRows returns the numbers of the rows that have words.
func goodRows(rows *batch.CSR) (good []int) {
	for i := range rows.Rows() {
		if rows.Offsets[i] < rows.Offsets[i+1] {
			good = append(good, i)
		}
	}
	return good
}

// startsOf returns the positions at which the words of some rows begin.
func startsOf(rows *batch.CSR, some []int) []uint32 {
	return buffer.Map(some, func(row int) uint32 { return rows.Offsets[row] })
}

// readTables gives a request the rows of the tables that its batch uses.
func (s *Saved) readTables(request *modelprocess.Request, b *modelBatch) error {
	request.Tables, _ = s.keys.splitTables(make([]float32, s.keys.tableValues(b)), b)
	for _, t := range s.keys.tables {
		if err := s.readRows(request.Tables[t.position], &t, b.tableRows[t.dictionary]); err != nil {
			return err
		}
	}
	return nil
}

// readRows copies some rows of a table to dst.
func (s *Saved) readRows(dst []float32, t *tableKeys, rows []uint32) error {
	if held := s.held[t.position]; held != nil {
		linalg.Table{Data: held, Width: t.Width}.Gather(dst, rows)
		return nil
	}
	name := t.TensorName()
	for i, row := range rows {
		if err := s.file.ReadFloat32(dst[i*t.Width:][:t.Width], name, int64(row)*int64(t.Width)); err != nil {
			return err
		}
	}
	return s.file.CheckUnchanged()
}
