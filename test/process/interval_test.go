package process

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/model"
)

// skewedTable is a place with job.yaml for the table t.csv, whose label has an exponential distribution.
func skewedTable(t *testing.T) *place {
	p := newPlace(t)
	p.writeGenerated("t.csv", "x,y", 3000, func(_ int, r *rand.Rand) string {
		x := 3 * r.Float64()
		return fmt.Sprintf("%.3f,%.4f", x, 0.001+math.Exp(x)*r.ExpFloat64())
	})
	p.write("job.yaml", "{name: out, data: {train: t.csv, holdout: 0.5}, model: {kind: linear}, output: out}")
	return p
}

func TestIntervalsCover(t *testing.T) {
	t.Parallel()
	p := skewedTable(t)
	for _, settings := range []string{"data.holdout=null data.test=t.csv", "model.kind=poisson", "model.kind=gamma model.gam=true",
		"model.kind=gbdt model.trees=10 data.refit=true", "model.kind=fm run.epochs=2"} {
		p.ok(strings.Fields("train job.yaml --force " + settings)...)
		covered := 0
		for _, cells := range cellsBelowHeader(p.ok("predict", "out", "t.csv", "--keep=y", "--interval=0.8")) {
			y, _ := strconv.ParseFloat(cells[0], 64)
			lower, _ := strconv.ParseFloat(cells[2], 64)
			upper, _ := strconv.ParseFloat(cells[3], 64)
			if 0 <= lower && lower <= y && y <= upper {
				covered++
			}
		}
		if covered < 2330 || covered > 2470 {
			t.Errorf("%s: %d of 3000 rows are covered", settings, covered)
		}
	}
	p.says(t, exitUsage, "such as 0.9", "predict out t.csv --interval=90")
	for setting, message := range map[string]string{"data.holdout=null": "data.holdout=0.2 data.refit=true", "data.holdout=0.002": "needs 19 held-out rows",
		"model.kind=logistic data.label.column=y data.label.above=3": "require a regression"} {
		p.ok(strings.Fields("train job.yaml --force " + setting)...)
		p.says(t, exitUsage, message, "predict out t.csv --interval=0.9")
	}
}

// TestIntervalsAgree: a refit on other nodes keeps the calibration, and the command, Go and the server give the same bounds.
func TestIntervalsAgree(t *testing.T) {
	t.Parallel()
	p := skewedTable(t)
	p.ok("train", "job.yaml")
	p.ok("train", "job.yaml", "data.refit=true", "output=refit", "--trainers=3", "--servers=2")
	first, _ := artifact.Open(p.path("out"))
	refit, _ := artifact.Open(p.path("refit"))
	if diff := cmp.Diff(first.Intervals, refit.Intervals); diff != "" {
		t.Errorf("-without refit +with it:\n%s", diff)
	}
	m, err := model.Open(p.path("out"))
	if err != nil {
		t.Fatal(err)
	}
	lower, upper, err := m.Interval(model.Dense{2}, 0.9)
	object := fmt.Sprintf(`,"lower":%v,"upper":%v}`, float32(lower), float32(upper))
	p.write("new.csv", "x\n2\n")
	if got := p.ok("predict", "out", "new.csv", "--interval=0.9", "--json"); err != nil || !strings.Contains(got, object) {
		t.Errorf("the command prints %s, and Go returns %s and %v", got, object, err)
	}
	const tensor = `{"inputs":[{"name":"x","datatype":"FP64","shape":[1],"data":[2]}],`
	server := p.serve("out")
	for _, c := range []struct{ path, body, want string }{
		{"/invocations", `{"instances":[{"x":2}],"params":{"interval":0.9}}`, object + "]}"},
		{"/invocations", `{"instances":[{"x":2}],"params":{"interval":true}}`, "such as 0.9"},
		{"/invocations", `{"instances":[{"x":2}],"params":{"interval":0.9,"explanation":true}}`, "one at a time"},
		{"/v2/models/out/infer", tensor + `"outputs":[{"name":"lower"}]}`, "needs a coverage"},
		{"/v2/models/out/infer", tensor + `"parameters":{"interval":0.9}}`,
			fmt.Sprintf(`[%v],"shape":[1]},{"name":"upper","datatype":"FP64","data":[%v]`, float32(lower), float32(upper))},
	} {
		response, err := http.Post("http://"+server.HTTP+c.path, "application/json", strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		got, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if !strings.Contains(string(got), c.want) {
			t.Errorf("%s gives %s, want %s", c.body, got, c.want)
		}
	}
}
