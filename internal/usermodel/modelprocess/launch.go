package modelprocess

import (
	"cmp"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/process/gpu"
	"parley/internal/process/panics"
	"parley/internal/usermodel/message"
)

// drainTime is how long the pipes of a dead process are read. Only a child that has left the process group can keep
// them open that long.
const drainTime = 500 * time.Millisecond

// command returns the command that runs the program, without its pipes. device is the GPU of a PyTorch module, or "".
func (p *Program) command(device string) *exec.Cmd {
	var cmd *exec.Cmd
	if p.TorchFile != "" {
		// The last argument only tells the readers of ps which model this is.
		cmd = exec.Command(p.python(), "-", "parley-model", p.TorchFile+":"+p.TorchName)
		cmd.Stdin = strings.NewReader(torchServer())
	} else {
		cmd = exec.Command(p.Command[0], p.Command[1:]...)
	}
	cmd.Dir = p.Dir
	cmd.Env = environment(os.Environ())
	// A module for the CPU sees no GPU, so one that asks torch.cuda.is_available() stays where Parley puts it.
	if p.TorchFile != "" {
		cmd.Env = append(cmd.Env, gpu.Variable+"="+device)
	}
	cmd.SysProcAttr = processAttributes()
	cmd.WaitDelay = drainTime
	return cmd
}

func (p *Program) python() string { return cmp.Or(p.Python, "python3") }

// startAdvice says what to check if the program does not answer at all.
func (p *Program) startAdvice() string {
	if p.TorchFile != "" {
		return fmt.Sprintf("check that %s is Python 3.9 or later with PyTorch, or name another interpreter in model.python", p.python())
	}
	return "the program of model.command must call custom.Serve, or speak the protocol of docs/formats/model-process.md"
}

// startError explains why the program could not be executed.
func (p *Program) startError(err error) error {
	if e, ok := errors.AsType[*exec.Error](err); ok {
		err = e.Err
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok && e.Op != "chdir" {
		err = e.Err
	}
	if p.TorchFile != "" {
		return param.Errorf(param.Invalid, "cannot run %s: %w; install Python with PyTorch (pip install torch) on every node, "+
			"or name an interpreter that has it in model.python or in the variable PARLEY_PYTHON", p.python(), err)
	}
	name := p.Command[0]
	if inDir, err := filepath.Rel(p.Dir, name); err == nil && filepath.IsLocal(inDir) {
		name = cmp.Or(p.Paths[filepath.ToSlash(inDir)], inDir)
	}
	return param.Errorf(param.Invalid, "model.command: cannot run %s: %w; it must be a program for %s/%s, either installed on "+
		"every node or given by a relative path such as ./my-model", name, err, runtime.GOOS, runtime.GOARCH)
}

// pipes are the ends of the three pipes that one side holds.
type pipes struct{ requests, replies, output *os.File }

func (p *pipes) all() []*os.File { return []*os.File{p.requests, p.replies, p.output} }

func (p *pipes) close() {
	for _, f := range p.all() {
		_ = f.Close() // nothing is buffered, and closing nil is harmless
	}
}

func openPipes() (ours, theirs pipes, err error) {
	var errs [3]error
	theirs.requests, ours.requests, errs[0] = os.Pipe()
	ours.replies, theirs.replies, errs[1] = os.Pipe()
	ours.output, theirs.output, errs[2] = os.Pipe()
	if err := cmp.Or(errs[:]...); err != nil {
		ours.close()
		theirs.close()
		return pipes{}, pipes{}, fmt.Errorf("make the pipes of the model's process: %w", err)
	}
	enlargePipe(theirs.requests)
	enlargePipe(theirs.replies)
	return ours, theirs, nil
}

// launch starts a process, which has not been sent anything yet. Its goroutines belong to the pool.
func launch(pool *Pool) (*Process, error) {
	if runtime.GOOS == "windows" {
		return nil, param.Errorf(param.Invalid, "a custom model cannot run on Windows: use Linux, as in WSL, or macOS")
	}
	if pool.program.TorchFile == "" && len(pool.program.Command) == 0 {
		return nil, param.Errorf(param.Invalid, "the model has neither model.torch nor model.command")
	}
	program := pool.program
	if dir := pool.options.Dir; dir != nil {
		var err error
		if program.Dir, err = dir(); err != nil {
			return nil, err
		}
	}
	ours, theirs, err := openPipes()
	if err != nil {
		return nil, err
	}
	defer theirs.close()
	p := &Process{
		pool:     pool,
		program:  &program,
		requests: ours.requests,
		replies:  ours.replies,
		writer:   message.NewWriter(ours.requests),
		reader:   message.NewReader(ours.replies),
		output:   newOutput(),
		ended:    make(chan struct{}),
	}
	p.ctx, p.stop = context.WithCancelCause(pool.ctx)
	started := make(chan error, 1)
	pool.goroutines.Go(func() { p.run(ours, theirs, started) })
	if err := <-started; err != nil {
		p.stop(err)
		return nil, err
	}
	return p, nil
}

// run executes the program, reports that on started, and returns when the process is gone.
func (p *Process) run(ours, theirs pipes, started chan<- error) {
	// Linux sends the signal for the parent's death when the thread ends that has started the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer func() {
		close(p.ended)
		p.exchanging.Lock()
		defer p.exchanging.Unlock()
		ours.close()
	}()
	device := ""
	if p.pool.program.OnGPU {
		name, release, err := gpu.Take()
		if err != nil {
			started <- err
			return
		}
		defer release()
		device = name
	}
	cmd, err := p.execute(theirs, device)
	if err != nil {
		started <- p.program.startError(err)
		return
	}
	p.pid = cmd.Process.Pid
	p.pool.count.Add(1)
	defer p.pool.count.Add(-1)
	untie := tieToParent(p.pid)
	defer untie()
	preferAsVictim(p.pid)
	started <- nil

	read := make(chan struct{})
	watched := make(chan struct{})
	p.pool.goroutines.Go(func() { p.output.forward(p.pool.print) })
	p.pool.goroutines.Go(func() {
		defer close(read)
		defer close(p.output.lines)
		p.output.read(ours.output)
	})
	p.pool.goroutines.Go(func() {
		defer close(watched)
		defer killGroup(cmd.Process)
		p.watch()
	})
	_ = cmd.Wait() // the state says more than the error
	removeOpenMPMarker(p.pid)
	p.stop(deathOf(cmd.ProcessState))
	<-watched
	for _, pipe := range ours.all() {
		_ = pipe.SetDeadline(time.Now().Add(drainTime)) // cannot fail for an open pipe
	}
	<-read
}

// removeOpenMPMarker removes the shared memory with which LLVM's OpenMP library looks for a second copy of itself, and
// which it leaves behind when its process is killed. The Python server removes it earlier, in case the node is killed too,
// but only once it has imported its libraries.
func removeOpenMPMarker(pid int) {
	_ = os.Remove(fmt.Sprintf("/dev/shm/__KMP_REGISTERED_LIB_%d_%d", pid, os.Getuid())) // most programs have none
}

func (p *Process) execute(theirs pipes, device string) (*exec.Cmd, error) {
	// A program that was just unpacked is busy while a child that was forked meanwhile still has it open for writing.
	const tries, pause = 50, 20 * time.Millisecond
	for try := 1; ; try++ {
		cmd := p.program.command(device)
		cmd.Stdout = theirs.output
		cmd.Stderr = theirs.output
		cmd.ExtraFiles = []*os.File{theirs.requests, theirs.replies}
		err := cmd.Start()
		if !errors.Is(err, syscall.ETXTBSY) || try == tries || !clock.Sleep(p.ctx, pause) {
			return cmd, err
		}
	}
}

func deathOf(state *os.ProcessState) *lostError {
	if state == nil {
		return &lostError{how: "has disappeared"}
	}
	status, _ := state.Sys().(syscall.WaitStatus)
	if !status.Signaled() {
		return &lostError{how: fmt.Sprintf("exited with status %d", state.ExitCode())}
	}
	lost := &lostError{how: fmt.Sprintf("was ended by signal %d (%v)", int(status.Signal()), status.Signal())}
	if status.Signal() == syscall.SIGKILL {
		lost.advice = "the machine may be out of memory; lower run.batch, or use nodes with more memory"
	}
	return lost
}

// The Python package that serves a PyTorch module, and the program that runs it.
var (
	//go:embed parley_server/*.py
	serverFiles embed.FS
	//go:embed launcher.py
	launcher string
)

// torchServer returns one program with all of these files. Python reads it from its standard input, so that no file is
// left behind and the command line stays short.
var torchServer = sync.OnceValue(func() string {
	sources := map[string]string{} // by the name of the module
	for _, file := range panics.Must(fs.Glob(serverFiles, "*/*.py")) {
		name := strings.TrimSuffix(strings.TrimSuffix(file, ".py"), "/__init__")
		sources[strings.ReplaceAll(name, "/", ".")] = string(panics.Must(serverFiles.ReadFile(file)))
	}
	// A JSON object of strings is also a Python dictionary.
	return fmt.Sprintf("%s\nlaunch(%s)\n", launcher, panics.Must(json.Marshal(sources)))
})
