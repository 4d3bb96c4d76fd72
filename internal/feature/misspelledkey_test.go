package feature

import (
	"strings"
	"testing"
)

func TestMisspelledKeys(t *testing.T) {
	for want, pairs := range map[bool][]string{
		true: {"chargebak|chargeback", "fruad|fraud", "Charged Off|charged-off", "ChargedOff|charged_off", ">50K|>50K.",
			"sci.spcae|sci.space", "default|defaulted", "canceled|Cancelled", "LATE|LATR", "späht|spät"},
		false: {"class1|class2", "BBB+|BBB-", "BBB-|BBB", "type A|type B", "typeA|typeB", "paid|unpaid", "typical|atypical",
			"stage VII|stage VIII", "1.5|15", "-1|1", "<=50K|>50K", "cat|car", "hid|hId", "fraud|no fraud", "spam|ham",
			"late (16-30)|late (31-120)", "|a", "male|female"},
	} {
		for _, pair := range pairs {
			key, label, _ := strings.Cut(pair, "|")
			m := map[string]float64{key: 1, "*": 0}
			err := MapUse{m, []string{key}, []string{"other", label}}.Check("a.csv", true)
			if (err != nil) != want || ResemblesKey(m, nil, []byte(label)) != want {
				t.Errorf("the key %q beside the label %q: %v", key, label, err)
			}
		}
	}
	harmless := map[string]float64{"fruad": 0, "*": 0}
	if err := (MapUse{harmless, []string{"fruad"}, []string{"fraud", "ok"}}).Check("a.csv", false); err != nil {
		t.Errorf("the class gets the right label anyway: %v", err)
	}
}
