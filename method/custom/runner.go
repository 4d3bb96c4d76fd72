package custom

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/process/gpu"
	"parley/internal/usermodel"
	"parley/internal/usermodel/code"
	"parley/internal/usermodel/modelprocess"
)

// Environment is what a Runner needs of the node or the command that it runs in. All fields are optional.
type Environment struct {
	// TempDir is where the private copy of the model's files is made.
	TempDir string
	// Print gets the lines that the processes print.
	Print func(line string)
	// Differs is called with the cause if a process does not reproduce the probe batch.
	Differs func(cause string)
	// Room returns how many more bytes of memory the processes may take together.
	Room func() int64
	// MostGPUs limits the GPUs that a model with model.device cuda takes.
	MostGPUs int
}

// Runner has the model processes of one job, and the private copy of the files in which they run.
type Runner struct {
	program     modelprocess.Program
	files       *code.Copy
	environment Environment

	mu   sync.Mutex // held while the pool is replaced
	pool atomic.Pointer[modelprocess.Pool]
	// trained says that processes of the pool may have other tensors than their initial ones.
	trained atomic.Bool
	closed  bool
}

// NewRunner unpacks the archive of a job's files (package code). It starts no process. The caller must close it.
func NewRunner(j *job.Job, archive []byte, e Environment) (*Runner, error) {
	files, err := code.NewCopy(archive, e.TempDir, parentsOf(j))
	if err != nil {
		return nil, err
	}
	r := &Runner{program: programOf(j), files: files, environment: e}
	r.pool.Store(r.newPool())
	return r, nil
}

func (r *Runner) newPool() *modelprocess.Pool {
	options := modelprocess.Options{Most: r.mostProcesses, Print: r.environment.Print, Dir: r.files.Dir}
	if room := r.environment.Room; room != nil {
		options.MemoryLimit = func() int64 { return max(1, r.Bytes()+room()) }
	}
	return modelprocess.NewPool(r.program, options)
}

// mostProcesses allows a process for each core or GPU, but a further one only if several like it would still fit. The
// servers' ranges and the cache of rows grow later, and one process suffices for a correct result.
func (r *Runner) mostProcesses() int {
	const spareProcesses = 3
	pool, cores := r.pool.Load(), runtime.GOMAXPROCS(0)
	if r.program.OnGPU {
		cores = min(len(gpu.Visible()), cmp.Or(r.environment.MostGPUs, math.MaxInt))
	}
	running := pool.Count()
	if r.environment.Room == nil || running == 0 || running >= cores {
		return cores
	}
	each := max(pool.Bytes()/int64(running), typicalProcessBytes)
	return int(min(int64(cores), int64(running)+max(0, r.environment.Room()/each-spareProcesses+1)))
}

// typicalProcessBytes is the memory of a process that has just imported PyTorch.
const typicalProcessBytes = 200e6

// renew replaces processes that an earlier fit has used, since the probe batch needs the initial tensors.
func (r *Runner) renew() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed && r.trained.Swap(false) {
		r.pool.Swap(r.newPool()).Close()
	}
}

// Warm starts up to n processes in the background, so that they are ready when they are needed.
func (r *Runner) Warm(n int) { r.pool.Load().Warm(n) }

// Bytes returns the memory of the processes. It does not block.
func (r *Runner) Bytes() int64 { return r.pool.Load().Bytes() }

// Close ends the processes, and removes the copy of the files.
func (r *Runner) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	r.pool.Load().Close()
	r.files.Remove()
}

// Describe returns what the model says of itself before it has seen any data.
func (r *Runner) Describe(ctx context.Context) (module *usermodel.Module, err error) {
	err = r.pool.Load().Do(ctx, func(p *modelprocess.Process) error {
		module = p.Module()
		return nil
	})
	return module, err
}

// processState is what a process has got so far. It is kept in modelprocess.Process.Loaded.
type processState struct {
	probed bool       // it has computed the probe batch
	frozen *tensorSet // whose frozen tensors it has, or nil
	all    *tensorSet // whose tensors it has all, or nil
}

// tensorSet has values for Module.Tensors. Its address identifies them, so that a process gets them only once.
type tensorSet struct{ values [][]float32 }

// use lends a process that has the model which module describes.
func (r *Runner) use(ctx context.Context, module *usermodel.Module, use func(*modelprocess.Process, *processState) error) error {
	return r.pool.Load().Do(ctx, func(p *modelprocess.Process) error {
		if p.Loaded == nil {
			if name := firstDifference(p.Module(), module); name != "" {
				return param.Errorf(param.Invalid, "with %s, the model differs in %s from the one that the job began with: "+
					"make it independent of the machine, and install the same libraries everywhere", p.Runtime(), name)
			}
			p.Loaded = new(processState)
		}
		return use(p, p.Loaded.(*processState))
	})
}

// firstDifference names something in which the arrays of two models differ, or returns "".
func firstDifference(a, b *usermodel.Module) string {
	if !slices.Equal(a.Arguments, b.Arguments) {
		return "its arguments"
	}
	if len(a.Tables) != len(b.Tables) || len(a.Tensors) != len(b.Tensors) {
		return "the number of its tensors"
	}
	for i, t := range a.Tables {
		if t.Name != b.Tables[i].Name || t.Width != b.Tables[i].Width {
			return "the table " + t.Name
		}
	}
	for i, t := range a.Tensors {
		if other := b.Tensors[i]; t.Name != other.Name || t.Role != other.Role || !slices.Equal(t.Shape, other.Shape) {
			return "the tensor " + t.Name
		}
	}
	return ""
}

// computeWith computes a request that changes no tensor, and sends the process the tensors only if it lacks them.
func (s *processState) computeWith(ctx context.Context, p *modelprocess.Process, set *tensorSet, r *modelprocess.Request, into *modelprocess.Result) error {
	r.Tensors = nil
	if s.all != set {
		r.Tensors = set.values
		s.all, s.frozen = nil, nil
	}
	if err := p.Compute(ctx, r, into); err != nil {
		return err
	}
	s.all = set
	return nil
}
