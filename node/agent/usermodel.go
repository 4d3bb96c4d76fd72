package agent

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/process/gpu"
	"parley/internal/usermodel/code"
	"parley/method"
	"parley/method/custom"
	parleyv1 "parley/proto/parley/v1"
	"parley/trainer"
)

// userModel is a trainer's access to the code of a job with kind.Kind.RunsCode. It is safe for concurrent use.
type userModel struct {
	*jobScope
	opening    sync.Mutex                    // held while the code is fetched
	runner     atomic.Pointer[custom.Runner] // nil until the job has needed it
	codeSHA256 string                        // set with runner
	printed    atomic.Int64                  // the lines that the processes have printed
}

// open returns the runner of the job's code, which it fetches on the first call.
func (u *userModel) open(j *job.Job) (*custom.Runner, error) {
	u.opening.Lock()
	defer u.opening.Unlock()
	if runner := u.runner.Load(); runner != nil {
		return runner, nil
	}
	config := &u.agent.config
	if !config.Exec {
		return nil, param.Errorf(param.Invalid, "model.kind %s runs your code, which this node does not allow: "+
			"start its agent, or parley dev, with --allow-exec, or train without --cluster", j.Model.Kind)
	}
	archive, err := u.agent.codeOf(u.ctx, &j.Model, j.Uploads.Inputs[job.CodeKey])
	if err != nil {
		return nil, err
	}
	environment := custom.Environment{TempDir: config.DataDir, Print: u.print, Differs: u.differs, Room: u.agent.roomForProcesses}
	environment.MostGPUs = j.Run.Workers // further ones would only help to evaluate, and other jobs may need them
	runner, err := custom.NewRunner(j, archive, environment)
	if err != nil {
		return nil, err
	}
	u.codeSHA256 = code.SHA256(archive)
	u.runner.Store(runner)
	runner.Warm(1) // it starts while the data is read
	if j.Model.Torch != "" && j.Model.Device == "" && len(gpu.Visible()) > 0 {
		u.remark("(the module trains on the CPU, although this machine has a GPU: set model.device to cuda to use it)", "")
	}
	return runner, nil
}

// roomForProcesses returns the memory that model processes may still take. Cached rows would give way to them.
func (a *Agent) roomForProcesses() int64 {
	reading, _ := a.config.Memory.Latest()
	return reading.FreeWithoutCaches()
}

// codeOf returns the archive of the files of a model: the uploaded one, or else that of the files on this node. The nodes
// of one process read these only once, since the user may edit them before the model is saved.
func (a *Agent) codeOf(ctx context.Context, m *job.Model, upload job.Upload) (archive []byte, err error) {
	if known, ok := a.config.Library.code.Load(m.CodeSHA256); ok {
		return known.([]byte), nil
	}
	if upload.Name != "" {
		archive, err = a.uploadedCode(ctx, upload)
	} else {
		archive, err = a.localCode(m.CodeFiles())
	}
	if err != nil {
		return nil, fmt.Errorf("the model's code: %w", err)
	}
	hash := code.SHA256(archive)
	if m.CodeSHA256 != "" && hash != m.CodeSHA256 {
		return nil, param.Errorf(param.Invalid, "the files of the model have changed since the job began, or differ on this "+
			"node: restore them, or train again from the start")
	}
	if a.config.Embedded {
		a.config.Library.code.Store(hash, archive)
	}
	return archive, nil
}

func (a *Agent) uploadedCode(ctx context.Context, upload job.Upload) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	opened, err := a.config.Uploads.Open(ctx, upload)
	if err != nil {
		return nil, err
	}
	if len(opened.Files) != 1 {
		return nil, param.Errorf(param.Corrupt, "the upload has %d files in place of one archive", len(opened.Files))
	}
	return io.ReadAll(io.NewSectionReader(opened.Files[0], 0, opened.Files[0].Size()))
}

func (a *Agent) localCode(files []string) ([]byte, error) {
	for _, file := range files {
		if err := cmp.Or(a.config.Permit.Read(file), a.checkVisible(a.config.Permit, file)); err != nil {
			return nil, err
		}
	}
	return code.Pack(files)
}

// described returns the job with the description of its model, without which its data cannot be read. Only the trainer
// that lists the data has to wait for a process. Jobs of other kinds are returned as they are.
func (u *userModel) described(j *job.Job) (*job.Job, error) {
	if !j.Model.About().RunsCode || j.Task != nil {
		return j, nil
	}
	runner, err := u.open(j)
	if err != nil || j.Model.Module != nil {
		return j, err
	}
	module, err := runner.Describe(u.ctx)
	if err != nil {
		return nil, err
	}
	return j.WithModule(module, u.codeSHA256), nil
}

// programOf returns what a manifest keeps of a described job, or nil for the kinds that run no code.
func programOf(j *job.Job) *plan.Program {
	if j.Model.Module == nil || j.Task != nil {
		return nil
	}
	return &plan.Program{Module: j.Model.Module, CodeSHA256: j.Model.CodeSHA256}
}

// probe runs the unit plan.SetSample.
func (u *userModel) probe(ctx context.Context, j *job.Job, train *plan.Manifest, rows *datashard.Loader) (plan.SampleStatistics, error) {
	runner, err := u.open(j)
	if err != nil {
		return plan.SampleStatistics{}, err
	}
	shaped, _ := choice.Shape(method.HooksOf(j), j, train)
	return runner.Probe(ctx, shaped, train, rows)
}

// setModel gives a host its model, once that has a process. trainers is how many share the workers.
func (u *userModel) setModel(config *trainer.Config, settings method.Settings, trainers int) error {
	j := config.Plan.Job
	runner, err := u.open(j)
	if err != nil {
		return err
	}
	learner, err := runner.Learner(u.ctx, config.Plan, config.Train)
	if err != nil {
		return err
	}
	config.User = learner
	if j.StepsOnWorker() {
		config.Stepper = learner.Stepper(settings.Optimizer())
	}
	runner.Warm(j.Run.Workers / max(1, trainers))
	return learner.Start(u.ctx)
}

// mostPrintedLines is how many printed lines a node passes on for one job. A model may print for every batch.
const mostPrintedLines = 200

// print adds a line that a process has printed to the logs of the node and of the job.
func (u *userModel) print(line string) {
	switch n := u.printed.Add(1); {
	case n > mostPrintedLines+1:
		return
	case n == mostPrintedLines+1:
		line = fmt.Sprintf("(the model has printed %d lines; further ones are left out)", mostPrintedLines)
	}
	u.agent.config.Logger.Info("the model printed a line", "job", u.id, "line", line)
	u.remark(line, "")
}

// differs warns that a process of this node computes other bits than the first one of the job.
func (u *userModel) differs(cause string) {
	where := "node " + string(u.agent.config.Node)
	if u.agent.config.Embedded {
		where = "this machine"
	}
	u.remark(fmt.Sprintf("another run may not train the same model bit for bit, because on %s %s", where, cause), custom.NotReproducible)
}

func (u *userModel) remark(message, warning string) {
	remark := &parleyv1.Remark{Message: strings.ToValidUTF8(message, "\uFFFD"), Warning: warning}
	u.send(remark)
}

// bytes returns the memory of the job's processes. It does not block.
func (u *userModel) bytes() int64 {
	if runner := u.runner.Load(); runner != nil {
		return runner.Bytes()
	}
	return 0
}

// close ends the processes.
func (u *userModel) close() {
	u.opening.Lock()
	defer u.opening.Unlock()
	if runner := u.runner.Load(); runner != nil {
		runner.Close()
	}
}
