package artifact

import (
	"testing"

	"parley/internal/job/kind"
)

func TestPreparedHashesOnlyStandForTheirFiles(t *testing.T) {
	p, err := Prepare(map[string][]byte{BaselineFile: []byte("{}")}, kind.Of("logistic"), 3, nil)
	if err != nil {
		t.Fatal(err)
	}
	m := new(Model)
	files := p.For(m)
	for _, text := range [][]byte{files[BaselineFile], files[BaselineFile][:1], []byte("[]"), nil} {
		if got, want := m.prepared.hashOf(BaselineFile, text), hexSHA256(text); got != want {
			t.Errorf("%q has the hash %s, want %s", text, got, want)
		}
	}
}
