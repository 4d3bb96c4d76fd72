package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/model"
)

// withThreshold returns a copy of the model clicks that has a threshold.
func withThreshold(t *testing.T, threshold string) (dir string) {
	dir = t.TempDir()
	put(t, dir, "clicks")
	path := filepath.Join(dir, "model.json")
	text, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, []byte(strings.Replace(string(text), `"format": 1,`, `"format": 3, "threshold": `+threshold+",", 1)), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestThreshold(t *testing.T) {
	for threshold, class := range map[string]string{"1e-9": "1", "0.999999": "0"} {
		dir := withThreshold(t, threshold)
		s := newTested(t, func(c *Config) { c.Models = []Entry{{Loader: folder(dir)}} })
		path := "/v1/models/" + s.models[0].name
		s.expect(200, `{"predictions":[0.`, path+":predict", `{"instances":[{}]}`)
		s.expect(200, `{"predictions":["`+class+`"]}`, path+":predict", `{"signature_name":"class","instances":[{}]}`)

		m, err := model.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		p, err := m.Predict(model.Sparse{})
		if _, stored := m.Threshold(); err != nil || !stored || p.Class != class || p.Value <= 0 || p.Value >= 1 {
			t.Errorf("threshold %s: %+v, %v", threshold, p, err)
		}
	}
	newTested(t).expect(400, "model.threshold", "/v1/models/clicks:predict", `{"signature_name":"class","instances":[{}]}`)
}
