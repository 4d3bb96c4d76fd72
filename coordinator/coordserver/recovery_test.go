package coordserver

import (
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"

	parleyv1 "parley/proto/parley/v1"
)

func TestOutcomesOfOldReleases(t *testing.T) {
	load := func(stored *parleyv1.Outcome) *parleyv1.Outcome {
		dir := t.TempDir()
		data, _ := proto.Marshal(stored)
		if err := os.WriteFile(filepath.Join(dir, outcomeFile), data, 0o600); err != nil {
			t.Fatal(err)
		}
		o, err := loadOutcome(dir)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	stopped := &parleyv1.Outcome{Stopped: true, Fault: &parleyv1.Fault{Message: "stopped: interrupted"}}
	if o := load(stopped); o.GetStopReason() != "interrupted" || o.GetNoCheckpoint() {
		t.Error(o)
	}
	fault := &parleyv1.Fault{Message: "no checkpoint to resume from in out: all are corrupt"}
	if o := load(&parleyv1.Outcome{Fault: fault}); !o.GetNoCheckpoint() {
		t.Error(o)
	}
	if o := load(&parleyv1.Outcome{Fault: fault, NoCheckpoint: new(false)}); o.GetNoCheckpoint() {
		t.Errorf("the wording has overruled the field: %v", o)
	}
}
