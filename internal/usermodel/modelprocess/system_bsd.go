//go:build unix && !linux

package modelprocess

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

func processAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// enlargePipe does nothing, since only Linux can resize a pipe.
func enlargePipe(*os.File) {}

// preferAsVictim does nothing, since only Linux has such a setting.
func preferAsVictim(int) {}

// tieToParent kills a process group when this program ends in any way. A shell in the group waits for the end of a pipe
// that only this program writes.
func tieToParent(group int) (untie func()) {
	guard := exec.Command("/bin/sh", "-c", "read line; kill -s KILL 0")
	guard.Env = []string{}
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: group}
	pipe, err := guard.StdinPipe()
	if err != nil || guard.Start() != nil {
		return func() {} // the process still ends when it next reads a request
	}
	return func() {
		_ = pipe.Close()
		_ = guard.Wait() // it is always killed
	}
}

// memoryMeter measures a process.
type memoryMeter struct {
	pid  int
	last int64
}

// resident returns the resident bytes. It measures them only in a survey, since that takes a run of ps.
func (m *memoryMeter) resident(survey bool) int64 {
	if survey {
		text, _ := exec.Command("/bin/ps", "-o", "rss=", "-p", strconv.Itoa(m.pid)).Output()
		kilobytes, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64) // a process that has ended has none
		m.last = kilobytes << 10
	}
	return m.last
}
