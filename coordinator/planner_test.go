package coordinator

import (
	"encoding/json"
	"testing"

	"parley/internal/artifact"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan/choice"
	"parley/internal/process/panics"
)

// TestDecisionEvents: the fields of a decision are those that an earlier release's event with its message gets.
func TestDecisionEvents(t *testing.T) {
	for _, e := range []Event{
		settingEvent(choice.Decide("model.l2", 0.123456, "few rows: they would overfit")),
		columnEvent(coltype.Decision{Column: "id", As: cell.AsIgnored, Why: "it is unique"}),
		columnEvent(coltype.Decision{Column: "a, b", As: cell.AsNumber, Missing: 2, Rows: 5, Spelled: []string{"", "NA"},
			Why: coltype.WhyPlain}),
	} {
		old := artifact.Event{Kind: artifact.EventDecision, Message: e.Message}
		err := json.Unmarshal(panics.Must(json.Marshal(old)), &old)
		if err != nil || e.Code != old.Code || e.Decision != old.Decision {
			t.Errorf("%s %+v, want %s %+v: %v", e.Code, e.Decision, old.Code, old.Decision, err)
		}
	}
}
