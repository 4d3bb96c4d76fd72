package serve

import (
	"path/filepath"
	"testing"

	"parley/predict"
)

// The stored contracts are those of earlier versions of the model, which had other fields.
func TestRestartKeepsTheContract(t *testing.T) {
	path := filepath.Join(t.TempDir(), "contracts", "homes.json")
	restart := func(allowNewFields bool, earlier ...string) *tested {
		if earlier != nil {
			var c predict.Contract
			for _, name := range earlier {
				c.Fields = append(c.Fields, predict.ContractField{Name: name, Type: "category"})
			}
			if err := replaceFile(path, appendJSON(nil, c)); err != nil {
				t.Fatal(err)
			}
		}
		return newTested(t, func(c *Config) {
			c.Models = []Entry{{Loader: folder(testdata + "homes"), ContractFile: path}}
			c.AllowNewFields = allowNewFields
		})
	}
	restart(false).expect(200, "[430]", homes, `[[100,"Oslo"]]`)
	restart(false, "city", "size").expect(200, "[430]", homes, `[["Oslo",100]]`)
	restart(false).expect(200, "[430]", homes, `[["Oslo",100]]`)
	restart(false, "city", "gone", "size").expect(200, "[430]", homes, `[["Oslo","x",100]]`)

	s := restart(true, "size")
	s.expect(200, "predictions", homes, `[[100]]`)
	s.expect(200, "predictions", homes, `[{"size":100}]`)
	s.expect(400, `no row has the field \"size\"`, homes, `[{"city":"Oslo"}]`)
	s.metric(`absent_new_fields_total{column="city",model="homes",role="live"} 2`)

	// Without the flag the new field is required, so the old clients are refused and not misread.
	restart(false, "age", "size").expect(400, `no row has the field \"city\"`, homes, `[[7,100]]`)
	s = restart(false, "size")
	s.expect(400, "1 positional values", homes, `[[100]]`)
	s.expect(200, "[430]", homes, `[[100,"Oslo"]]`)
	restart(true).expect(400, "1 positional values", homes, `[[100]]`)
}
