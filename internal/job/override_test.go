package job

import (
	"maps"
	"testing"
)

func TestReadOverrideTakesAnyName(t *testing.T) {
	const text = "{data: {train: t.csv, label: y, read: {other: number}}, model: linear, output: out}"
	for _, name := range []string{"a", "c=d", "=", `"a"`, `a."b"=c`, `x\=y`, "größe = 1 "} {
		j, _, err := LoadDraft([]byte(text), []string{ReadOverride(name, "ignore")}, nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if !maps.Equal(j.Data.Read, map[string]string{name: "ignore", "other": "number"}) {
			t.Errorf("%s: data.read is %v", name, j.Data.Read)
		}
	}
}
