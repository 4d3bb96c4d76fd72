package metric

import (
	"encoding/json"
	"testing"
)

func TestStoredFormHasOneFieldForLabelSumAndCovered(t *testing.T) {
	for _, s := range []Summary{{Kind: Counts, LabelSum: 3}, {Kind: Quantiles, Covered: 3}} {
		want := `{"kind":"` + string(s.Kind) + `","bits":0,"rows":0,"unknown":0,"weight":0,"loss":0,"scores":{},"counted":3}`
		if text, err := json.Marshal(&s); err != nil || string(text) != want {
			t.Errorf("encoded %s (%v), want %s", text, err, want)
		}
		var back Summary
		if err := json.Unmarshal([]byte(want), &back); err != nil || back.LabelSum != s.LabelSum || back.Covered != s.Covered {
			t.Errorf("decoded %+v (%v), want %+v", back, err, s)
		}
	}
}
