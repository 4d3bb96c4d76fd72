package datashard

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/feature/fitting"
	"parley/internal/job"
)

func TestUnmatchedKeyOfLabelMap(t *testing.T) {
	for _, c := range []struct {
		key, third string
		isSample   bool
		want       string
	}{
		{"chargebak", "chargeback", true, `label "chargebak" of data.label.map, but some have "chargeback"`},
		{"stolen", "theft", false, `label "stolen" of data.label.map, and "*" maps labels such as "ok" and "theft"`},
		{"stolen", "theft", true, ""},
		{"stolen", "stolen", false, ""},
		{"stolen", "OK", false, ""},
	} {
		labels := map[string]float64{"fraud": 1, c.key: 1, "*": 0}
		spec := fitting.Spec{Rules: job.Rules, Target: fitting.ForClasses, IsSample: c.isSample}
		tables := Source{Path: job.Location(write(t, "a.csv", "x,y\n1,ok\n2,fraud\n3,"+c.third+"\n4,ok\n")), Spec: spec}
		tables.Spec.Label = &job.Label{Column: "y", Map: labels}
		bags := Source{Path: job.Location(write(t, "docword.txt", "3\n2\n3\n1 1 1\n2 2 1\n3 1 2\n")), Format: "uci-bow",
			Labels: job.Location(write(t, "labels.txt", "ok\nfraud\n"+c.third+"\n")), Spec: spec}
		bags.Spec.Label = &job.Label{Map: labels}
		for _, source := range []Source{tables, bags} {
			d, err := Open(t.Context(), source, Options{})
			if err == nil {
				_, err = d.Describe(t.Context())
				d.Close()
			}
			if (err != nil) != (c.want != "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s with %+v: %v", source.Path, c, err)
			}
		}
	}
}
