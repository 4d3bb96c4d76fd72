package modelprocess

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"parley/internal/process/kernelfile"
)

// pipeBytes holds a usual batch, so that neither side waits for the other within a message. Linux gives a user 64 MB
// for all pipes, which suffices for 64 processes.
const pipeBytes = 512 << 10

func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

func enlargePipe(pipe *os.File) {
	_, _ = unix.FcntlInt(pipe.Fd(), unix.F_SETPIPE_SZ, pipeBytes) // a small pipe is only slower
}

// preferAsVictim has the kernel kill the model's process, and not the node, when the machine is out of memory.
func preferAsVictim(pid int) {
	_ = os.WriteFile(procPath(pid, "oom_score_adj"), []byte("1000"), 0) // some containers forbid it
}

// tieToParent has the kernel kill a process group when this program ends in any way. Pdeathsig alone would spare the
// children of the model's process.
//
// This program holds both ends of a pipe. When either is closed, the kernel signals the owner of the other one. That owner
// is the group, and the signal is SIGKILL.
func tieToParent(group int) (untie func()) {
	var ends [2]int
	if unix.Pipe2(ends[:], unix.O_CLOEXEC) != nil {
		return func() {}
	}
	for _, end := range ends {
		// Where one of these fails, Pdeathsig remains.
		_, _ = unix.FcntlInt(uintptr(end), unix.F_SETOWN, -group)
		_, _ = unix.FcntlInt(uintptr(end), unix.F_SETSIG, int(unix.SIGKILL))
		_, _ = unix.FcntlInt(uintptr(end), unix.F_SETFL, unix.O_ASYNC)
	}
	return func() {
		_ = unix.Close(ends[0])
		_ = unix.Close(ends[1])
	}
}

// memoryMeter measures a process with its descendants. The model may well be the child of a script.
type memoryMeter struct {
	pid    int
	family []int
	ticks  map[int]int64 // the processor time that has been counted, by pid
}

// resident returns the bytes that are not backed by files. It looks for new descendants only in a survey. It also
// counts their processor time.
func (m *memoryMeter) resident(survey bool) (bytes int64) {
	if survey {
		m.family = familyOf(m.pid)
		maps.DeleteFunc(m.ticks, func(pid int, _ int64) bool { return !slices.Contains(m.family, pid) })
	}
	for _, pid := range m.family {
		status, _ := os.ReadFile(procPath(pid, "status")) // a process that has ended has no memory
		text := strings.ReplaceAll(string(status), "\t", " ")
		private, _ := kernelfile.Field(text, "RssAnon:")
		shared, _ := kernelfile.Field(text, "RssShmem:")
		bytes += (private + shared) << 10
		m.countTime(pid)
	}
	return bytes
}

// familyOf returns a process and its descendants.
func familyOf(pid int) []int {
	const most = 256
	family := []int{pid}
	for i := 0; i < min(len(family), most); i++ {
		threads, _ := os.ReadDir(procPath(family[i], "task"))
		for _, thread := range threads {
			children, _ := os.ReadFile(procPath(family[i], "task/"+thread.Name()+"/children"))
			for field := range strings.FieldsSeq(string(children)) {
				if child, err := strconv.Atoi(field); err == nil {
					family = append(family, child)
				}
			}
		}
	}
	return family
}

func procPath(pid int, name string) string { return "/proc/" + strconv.Itoa(pid) + "/" + name }
