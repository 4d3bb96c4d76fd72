package client

import (
	"testing"

	parleyv1 "parley/proto/parley/v1"
)

func TestLegacyOutcomes(t *testing.T) {
	stopped := &parleyv1.Outcome{Stopped: true, Fault: &parleyv1.Fault{Message: "stopped: interrupted"}}
	if o := upgradeLegacyOutcome(stopped); o.GetStopReason() != "interrupted" || o.GetNoCheckpoint() {
		t.Error(o)
	}
	fault := &parleyv1.Fault{Message: "no checkpoint to resume from in out: all are corrupt"}
	if o := upgradeLegacyOutcome(&parleyv1.Outcome{Fault: fault}); !o.GetNoCheckpoint() {
		t.Error(o)
	}
	if o := upgradeLegacyOutcome(&parleyv1.Outcome{Fault: fault, NoCheckpoint: new(false)}); o.GetNoCheckpoint() {
		t.Errorf("the wording has overruled the field: %v", o)
	}
}
