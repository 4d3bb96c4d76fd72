// Package modelprocess runs a user's model in processes of its own, and exchanges batches with them
// (docs/formats/model-process.md). It embeds the Python program that serves a PyTorch module.
//
// A Pool starts the processes when they are needed, lends them to trainers and to prediction, and replaces those that
// die or hang. A process never outlives the program that has started it. It is no sandbox: the model can do whatever
// its user can.
//
// A Pool is safe for concurrent use. A Process belongs to the one function to which it is lent.
package modelprocess

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
)

// Program says how to run a model.
type Program struct {
	// Dir is a private copy of the model's files, and the working directory.
	Dir string
	// TorchFile is relative to Dir, and TorchName makes the module. Both are empty with Command.
	TorchFile, TorchName string
	// Args, Parents, TableColumns, Read, Methods and Earlier are as in message.Torch.
	Args         map[string]json.RawMessage
	Parents      int
	TableColumns map[string][]string
	Read         []string
	Methods      []string
	Earlier      bool
	Python       string // "" is python3
	OnGPU        bool   // each process of the module gets a GPU
	Precision    string // model.precision
	Command      []string
	Seed         uint64   // run.seed, under which the model is made
	Tables       []string // the sorted keys of model.tables
	// Columns are those that the job names in tables, lengths and features. A **kwargs of forward gets those that no
	// argument names.
	Columns []string
	// Timeout is the limit for one batch, or 0 for none. Starting may take startFactor times as long.
	Timeout time.Duration
	// Paths maps a name in Dir to the user's own path, for tracebacks. It may be nil.
	Paths map[string]string
}

// startFactor allows for importing PyTorch from a slow disk, and for loading pretrained weights.
const startFactor = 5

// Options connect a Pool with its user. The functions are called from several goroutines, and without a lock of the Pool.
type Options struct {
	// Most returns how many processes may run now. The limit is 1 if it is nil or returns less.
	Most func() int
	// Print gets what the processes print, one line at a time. Lines of a flood are left out. It also gets a line when
	// a process is replaced in the middle of its work. It may be nil.
	Print func(line string)
	// Dir returns the working directory of a new process, in place of Program.Dir. It may be nil.
	Dir func() (string, error)
	// Started is called for each new process before its first use. It may be nil.
	Started func(ctx context.Context, p *Process) error
	// MemoryLimit returns the most resident bytes of one process with its children. There is no limit if it is nil or
	// returns 0.
	MemoryLimit func() int64
}

// ErrClosed is returned by a Pool that has been closed.
var ErrClosed = errors.New("the processes of the model have been stopped")

// ModelError is an exception of the model, or a reply that does not fit its description. It is wrapped as param.Invalid.
type ModelError struct {
	// Message begins with the user's file and line where they are known. It may have several lines.
	Message string
	// Full says that the GPU had no memory left, which may be the fault of another program.
	Full bool
}

// Error returns the message.
func (e *ModelError) Error() string { return e.Message }

// AwaitGPUMemory pauses after a ModelError with Full, so that another job which has filled the GPU may end.
func AwaitGPUMemory(ctx context.Context) { clock.Sleep(ctx, 2*time.Second) }

func modelErrorf(format string, args ...any) error {
	return &param.Error{Kind: param.Invalid, Err: &ModelError{Message: fmt.Sprintf(format, args...)}}
}
