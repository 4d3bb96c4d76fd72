package process

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// cellsBelowHeader splits csv text without quotes.
func cellsBelowHeader(text string) (rows [][]string) {
	for _, line := range strings.Split(strings.TrimSpace(text), "\n")[1:] {
		rows = append(rows, strings.Split(line, ","))
	}
	return rows
}

// TestFoldsAreSeparateJobs: each fold has the metrics and predictions of the job with its data.fold, and its lines in
// folds.csv give these metrics.
func TestFoldsAreSeparateJobs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		data, model, metric string
		holdout             float64
	}{
		{"label: x", "gbdt, trees: 5", "mae", 1.0 / 3},
		{"label: amount, split: {time: day}", "linear, l2: 0.1", "mae", 0.25},
		{"label: class, split: {group: shop}", "softmax, l2: 0.1", "accuracy", 1.0 / 3},
		{"label: amount, split: {copies: [x, shop]}", "linear, l2: 0.2", "mae", 1.0 / 3},
	} {
		t.Run(c.model, func(t *testing.T) {
			p, train := shopTable(t)
			all := train("all", c.data, c.model, "--folds=3", "data.refit=true")
			lines := cellsBelowHeader(p.read("all/folds.csv"))
			var mean, squares float64
			for fold := range 3 {
				want := train("one", c.data, c.model, "--force", fmt.Sprint("data.holdout=", c.holdout), fmt.Sprint("data.fold=", fold)).Metrics.Holdout
				if diff := cmp.Diff(want, all.Folds.Metrics[fold]); diff != "" {
					t.Errorf("fold %d, -alone +with --folds:\n%s", fold, diff)
				}
				got := scoreOfFold(t, lines, fold, strings.Fields(p.run("predict", "one", "t.csv").stdout))
				if !(math.Abs(got-want[c.metric]) < 1e-5) {
					t.Errorf("fold %d: the file has the %s %v, and the job %v", fold, c.metric, got, want[c.metric])
				}
				mean, squares = mean+got/3, squares+got*got
			}
			if std := math.Sqrt((squares - 3*mean*mean) / 2); math.Abs(all.Folds.Mean[c.metric]-mean)+math.Abs(all.Folds.Std[c.metric]-std) > 1e-5 {
				t.Errorf("%+v, want %v ± %v", all.Folds, mean, std)
			}
			p.says(t, exitUsage, "without --folds 4", "train all.yaml data.refit=true --resume --folds=4")
			if plain := train("all", c.data, c.model, "data.refit=true", "--force"); plain.ModelSHA256 != all.ModelSHA256 || p.exists("all/folds.csv") {
				t.Error("without --folds the model differs, or folds.csv remains")
			}
		})
	}
}

// scoreOfFold checks the order and the predictions of a fold's lines, and returns their mean absolute error or accuracy.
func scoreOfFold(t *testing.T, lines [][]string, fold int, predictions []string) float64 {
	sum, count, last := 0.0, 0.0, 0
	for _, cells := range lines {
		row, _ := strconv.Atoi(cells[0])
		own := cells[1] == strconv.Itoa(fold)
		if row <= last || own && cells[3] != predictions[row-1] {
			t.Fatalf("%v follows row %d, and fold %d predicts %s", cells, last, fold, predictions[row-1])
		}
		if last = row; !own {
			continue
		}
		count++
		if label, err := strconv.ParseFloat(cells[2], 64); err == nil {
			prediction, _ := strconv.ParseFloat(cells[3], 64)
			sum += math.Abs(label - prediction)
		} else if cells[2] == cells[3] {
			sum++
		}
	}
	return sum / count
}

func TestFoldsRefused(t *testing.T) {
	t.Parallel()
	p, _ := shopTable(t)
	p.write("topics.yaml", "{data: {train: t.csv, text: {field: text}}, model: {kind: lda, topics: 3}, output: out}")
	p.says(t, exitUsage, "predicts a label", "train topics.yaml --folds=3")
	p.says(t, exitUsage, "between 2 and 100", "train topics.yaml --folds=1")
	p.write("folds.csv", p.read("t.csv"))
	p.write("job.yaml", "{data: {train: folds.csv, label: x}, model: linear, output: .}")
	p.says(t, exitUsage, "also training data", "train job.yaml --folds=3")
}
