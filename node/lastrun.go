package node

import (
	"encoding/json"
	"os"
	"path/filepath"

	"parley/internal/process/kernelfile"
	"parley/internal/process/memory"
	parleyv1 "parley/proto/parley/v1"
)

// runningFile is in the data directory while a node runs. If the next node finds it, this one has died.
const runningFile = "running.json"

// runningNote is the content of runningFile.
type runningNote struct {
	Node  string
	Boot  string // changes when the machine is started
	Kills int64  // memory.Kills, at most a few seconds ago
}

func currentNote(node string) runningNote {
	return runningNote{node, kernelfile.Read("/proc/sys/kernel/random/boot_id"), memory.Kills()}
}

// predecessorIn returns the death of the last node that has used a data directory. It is nil if that node has ended in
// order, or together with its machine, for which no job is to blame.
func predecessorIn(dataDir string) *parleyv1.Death {
	var last runningNote
	text, err := os.ReadFile(filepath.Join(dataDir, runningFile))
	now := currentNote("")
	if err != nil || json.Unmarshal(text, &last) != nil || last.Boot != now.Boot {
		return nil
	}
	return &parleyv1.Death{Node: last.Node, OutOfMemory: now.Kills > last.Kills}
}

// noteRunning brings runningFile up to date. A node can do without it, so errors are ignored.
func (n *Node) noteRunning() {
	if note := currentNote(string(n.name)); note != n.running && n.config.JobsDir != "" {
		text, _ := json.Marshal(note)
		if os.WriteFile(filepath.Join(n.config.DataDir, runningFile), text, 0o644) == nil {
			n.running = note
		}
	}
}
