package node

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

func TestPredecessor(t *testing.T) {
	dir, now := t.TempDir(), currentNote("before")
	if death := predecessorIn(dir); death != nil {
		t.Errorf("in a new directory: %v", death)
	}
	for note, want := range map[runningNote]string{
		{"before", now.Boot, now.Kills + 1000}: "died", // other tests may cause kills meanwhile
		{"before", now.Boot, now.Kills - 1}:    "out of memory",
		{"before", "another", now.Kills - 1}:   "",
	} {
		text, _ := json.Marshal(note)
		os.WriteFile(filepath.Join(dir, runningFile), text, 0o644)
		death := predecessorIn(dir)
		if (death.GetNode() == "before") != (want != "") || death.GetOutOfMemory() != (want == "out of memory") {
			t.Errorf("%+v gives %v, want %q", note, death, want)
		}
	}
}
