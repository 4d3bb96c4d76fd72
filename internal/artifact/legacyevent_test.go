package artifact

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/process/panics"
)

func TestLegacyEvents(t *testing.T) {
	check := func(written, want Event) {
		var got Event
		err := json.Unmarshal(panics.Must(json.Marshal(written)), &got)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Error(err, diff)
		}
	}
	for _, e := range []Event{
		{Kind: EventEnd, Message: "done", Code: CodeDone},
		{Kind: EventEnd, Message: "stopped: on request", Code: CodeStopped},
		{Kind: EventEnd, Message: "diverged", Code: CodeFailed},
		{Kind: EventSaved, Message: "model 12ab", ModelSHA256: "12ab"},
		{Kind: EventEvaluation, Message: "epoch 2, test: auc 0.9", Code: CodeEpoch},
		{Kind: EventEvaluation, Message: "test: auc 0.9"},
		{Kind: EventDecision, Message: "tried rate 1", Code: CodeTrial},
		{Kind: EventDecision, Message: "run.batch: 8: few rows", Code: CodeSetting,
			Decision: Decision{"run.batch", "8", "", "few rows"}},
		{Kind: EventDecision, Message: "a, b: number, 1 of 5 missing (NA): skewed", Code: CodeColumn,
			Decision: Decision{"a, b", "number", "1 of 5 missing (NA)", "skewed"}},
	} {
		check(Event{Kind: e.Kind, Message: e.Message}, e)
		e.Message = "stopped: other words" // the wording of an event with typed fields does not matter
		check(e, e)
	}
}
