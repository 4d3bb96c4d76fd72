package modelprocess

import (
	"os"
	"strconv"
	"strings"
	"time"
)

// countTime adds to ProcessorTime what a process of the family has used since the last call.
func (m *memoryMeter) countTime(pid int) {
	const tick = 10 * time.Millisecond
	const userField, systemField = 11, 12 // behind the name, which is in parentheses and may have any characters
	stat, _ := os.ReadFile(procPath(pid, "stat"))
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fields) <= systemField { // the process has ended
		return
	}
	user, _ := strconv.ParseInt(fields[userField], 10, 64)
	system, _ := strconv.ParseInt(fields[systemField], 10, 64)
	if m.ticks == nil {
		m.ticks = map[int]int64{}
	}
	cpuTime.Add(max(0, user+system-m.ticks[pid]) * int64(tick))
	m.ticks[pid] = user + system
}
