package node

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

type click struct {
	Label int64    `parquet:"label"`
	Price *float64 `parquet:"price"`
	Count int64    `parquet:"count,dict"`
	Shop  string   `parquet:"shop,dict"`
	Item  string   `parquet:"item,plain"`
}

// clicks writes a table that is large enough for coded blocks, as all.csv and as three unequal files in parts. It
// returns the log loss of the true probabilities too.
func clicks(t *testing.T) (dir string, bestLoss float64) {
	g, rows := rand.New(rand.NewPCG(1, 1)), make([]click, plan.CodedRows+9000)
	text := []byte("label,price,count,shop,item\n")
	for i := range rows {
		shop, item, price, priceText := g.IntN(300), int(math.Pow(20_000, g.Float64())), float64(g.IntN(40_000))/8, ""
		row := click{Count: g.Int64N(9), Shop: fmt.Sprint("s", shop), Item: fmt.Sprint("i", item)}
		margin := float64(row.Count)/4 + math.Sin(float64(shop)) + math.Sin(float64(item))/4 - 2
		if g.IntN(5) > 0 {
			row.Price, priceText, margin = &price, fmt.Sprint(price), margin+price/3000
		}
		if g.Float64() < 1/(1+math.Exp(-margin)) {
			row.Label, margin = 1, -margin
		}
		rows[i], bestLoss = row, bestLoss+math.Log1p(math.Exp(margin))/float64(len(rows))
		text = fmt.Appendf(text, "%d,%s,%d,%s,%s\n", row.Label, priceText, row.Count, row.Shop, row.Item)
	}
	dir = t.TempDir()
	err := errors.Join(os.WriteFile(filepath.Join(dir, "all.csv"), text, 0o644), os.Mkdir(filepath.Join(dir, "parts"), 0o755))
	for i, part := range [][]click{rows[:77_777], rows[77_777:77_800], rows[77_800:]} {
		err = errors.Join(err, parquet.WriteFile(filepath.Join(dir, "parts", fmt.Sprint(i, ".parquet")), part))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir, bestLoss
}

// A table in coded blocks gives a good model, and the same one from other files on a cluster that loses a trainer.
func TestCodedBlocksGiveOneModel(t *testing.T) {
	skipIfShort(t)
	dir, bestLoss := clicks(t)
	train := func(c *testCluster, data string, disturb func()) *artifact.Report {
		text := fmt.Sprintf("{data: {train: %s, holdout: 0.2}, model: logistic, output: %s}", filepath.Join(dir, data), t.TempDir())
		r, _ := c.report(panics.Must(job.Parse("job.yaml", []byte(text), nil)), disturb)
		return r
	}
	var want *artifact.Report
	onEmbedded(t, 1, 1, func(c *testCluster) { want = train(c, "all.csv", nil) })
	if loss := want.Metrics.Holdout["logloss"]; math.Abs(loss-bestLoss) > 0.008 {
		t.Errorf("the holdout loss is %g, and that of the true model %g", loss, bestLoss)
	}
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps", "trainer", "trainer", "trainer")
	c.calm = 20 // the job has few passes, and each trainer sends about two messages in each
	got := train(c, "parts", func() { c.kill("2") })
	if got.ModelSHA256 != want.ModelSHA256 || !reflect.DeepEqual(got.Metrics, want.Metrics) {
		t.Errorf("the model %s has %v, want %s with %v", got.ModelSHA256, got.Metrics, want.ModelSHA256, want.Metrics)
	}
}

// A short table of vectors has blocks too, which its evaluation units may cross. It gives the model of the same numbers
// as csv, and the metrics of Newton's method, which reads sparse rows.
func TestDenseBlocks(t *testing.T) {
	skipIfShort(t)
	type row struct {
		Label  int64     `parquet:"label"`
		Vector []float64 `parquet:"v,list"`
	}
	const width = 200
	g, rows, dir, text := rand.New(rand.NewPCG(1, 2)), make([]row, 5500), t.TempDir(), []byte("label")
	for j := range width {
		text = fmt.Appendf(text, ",v.%d", j)
	}
	for i := range rows {
		r := &rows[i]
		r.Label = g.Int64N(6)
		text = fmt.Appendf(text, "\n%d", r.Label)
		for j := range int64(width) {
			r.Vector = append(r.Vector, g.NormFloat64()+math.Sin(float64(j*r.Label))/9)
			text = fmt.Appendf(text, ",%v", r.Vector[j])
		}
	}
	if err := errors.Join(os.WriteFile(dir+"/a.csv", text, 0o644), parquet.WriteFile(dir+"/a.parquet", rows)); err != nil {
		t.Fatal(err)
	}
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps", "trainer", "trainer")
	for kind, metric := range map[string]string{"linear": "rmse", "softmax": "logloss"} {
		train := func(file, features, optimizer string) *artifact.Report {
			const layout = "{data: {train: %s, holdout: 0.2, features: [{numeric: '%s'}]}, model: {kind: %s, l2: 0.01}, " +
				"optimizer: {kind: %s}, run: {epochs: 100}, output: %s}"
			spec := fmt.Appendf(nil, layout, filepath.Join(dir, file), features, kind, optimizer, t.TempDir())
			r, _ := c.report(panics.Must(job.Parse("job.yaml", spec, nil)), nil)
			return r
		}
		got, same := train("a.parquet", "v", "quasi_newton").Metrics, train("a.csv", "v.*", "quasi_newton").Metrics
		want := train("a.parquet", "v", "newton").Metrics
		off := math.Abs(got.Train[metric]-want.Train[metric]) + math.Abs(got.Holdout[metric]-want.Holdout[metric])
		if !reflect.DeepEqual(got, same) || !(off < 2e-3*want.Train[metric]) {
			t.Errorf("%s has %v, from csv %v, and with sparse rows %v", kind, got, same, want)
		}
	}
}
