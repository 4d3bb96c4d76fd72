// Package gpu lists the NVIDIA GPUs that this process may use, and divides them among the model processes that it
// starts. Parley itself computes nothing on them. Nodes tell the coordinator their number, and package modelprocess
// takes one for each process. All functions are safe for concurrent use.
package gpu

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/param"
)

// Variable is the environment variable that lists the GPUs which a program may use.
const Variable = "CUDA_VISIBLE_DEVICES"

// ErrNone is the error of work for a GPU on a machine without one.
var ErrNone = param.Errorf(param.Invalid, "the device is cuda, but this machine has no GPU: "+
	"check the output of nvidia-smi and the variable %s, or use the device cpu", Variable)

// Visible returns the GPUs as Variable names them. They are those of that variable if it is set, and otherwise all.
func Visible() []string {
	list, isSet := os.LookupEnv(Variable)
	if !isSet {
		return installed()
	}
	var names []string
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		// CUDA ends the list at an invalid entry. People hide all GPUs with -1, and Slurm with NoDevFiles.
		if !isName(name) {
			break
		}
		names = append(names, name)
	}
	return names
}

// isName reports whether an entry of Variable is the index or the UUID of a GPU.
func isName(entry string) bool {
	isIndex := entry != "" && strings.Trim(entry, "0123456789") == ""
	return isIndex || strings.HasPrefix(entry, "GPU-") || strings.HasPrefix(entry, "MIG-")
}

// installed returns the UUIDs of the GPUs that the driver shows to this process, which in a container are only its own.
var installed = sync.OnceValue(func() []string {
	const timeout = 20 * time.Second // a driver without persistence mode first starts each GPU
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	command := exec.CommandContext(ctx, "nvidia-smi", "--query-gpu=uuid", "--format=csv,noheader")
	command.WaitDelay = time.Second
	output, _ := command.Output() // a machine without the program or the driver has no GPU to use
	return slices.DeleteFunc(strings.Fields(string(output)), func(name string) bool { return !isName(name) })
})

// users counts the processes on each GPU.
var users = struct {
	sync.Mutex
	of map[string]int
}{of: map[string]int{}}

// Take returns the GPU with the fewest processes, and counts one more on it until release is called.
func Take() (name string, release func(), err error) {
	names := Visible()
	if len(names) == 0 {
		return "", nil, ErrNone
	}
	users.Lock()
	defer users.Unlock()
	name = slices.MinFunc(names, func(a, b string) int { return users.of[a] - users.of[b] })
	users.of[name]++
	return name, func() {
		users.Lock()
		defer users.Unlock()
		users.of[name]--
		if users.of[name] == 0 {
			delete(users.of, name)
		}
	}, nil
}

// Taken returns the number of GPUs that have a process.
func Taken() int {
	users.Lock()
	defer users.Unlock()
	return len(users.of)
}
