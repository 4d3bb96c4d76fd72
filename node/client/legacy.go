package client

import (
	"strings"

	parleyv1 "parley/proto/parley/v1"
)

// upgradeLegacyOutcome derives the fields that the outcomes of releases up to 0.4.0 lack from their messages. Later
// releases always set NoCheckpoint in an outcome with a fault. Package artifact does the same for events.
func upgradeLegacyOutcome(o *parleyv1.Outcome) *parleyv1.Outcome {
	if o.Fault != nil && o.NoCheckpoint == nil {
		o.NoCheckpoint = new(strings.Contains(o.Fault.GetMessage(), "no checkpoint to resume from"))
		if o.GetStopped() {
			o.StopReason = strings.TrimPrefix(o.Fault.GetMessage(), "stopped: ")
		}
	}
	return o
}
