package datashard

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/feature/fitting"
	"parley/internal/job"
)

func TestMisspelledKeyOfLabelMap(t *testing.T) {
	const rows = "x,y\n1,ok\n2,fraud\n3,chargeback\n4,ok\n"
	for key, isRefused := range map[string]bool{"chargebak": true, "Chargeback": false, "stolen": false} {
		label := &job.Label{Column: "y", Map: map[string]float64{"fraud": 1, key: 1, "*": 0}}
		tables := Source{Path: job.Location(write(t, "a.csv", rows)),
			Spec: fitting.Spec{Rules: job.Rules, Label: label, Target: fitting.ForClasses}}
		bags := Source{Path: job.Location(write(t, "docword.txt", "3\n2\n3\n1 1 1\n2 2 1\n3 1 2\n")), Format: "uci-bow",
			Labels: job.Location(write(t, "labels.txt", "ok\nfraud\nchargeback\n")),
			Spec:   fitting.Spec{Label: &job.Label{Map: label.Map}, Target: fitting.ForClasses}}
		for _, source := range []Source{tables, bags} {
			d, err := Open(t.Context(), source, Options{})
			if err == nil {
				_, err = d.Describe(t.Context())
				d.Close()
			}
			want := `no row has the label "chargebak" of data.label.map, but some have "chargeback"`
			if (err != nil) != isRefused || isRefused && !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s with the key %s: %v", source.Path, key, err)
			}
		}
	}
}
