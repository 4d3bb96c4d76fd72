package process

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var releases = flag.String("releases", "", "comma-separated binaries named parley-RELEASE, whose best losses TestQuality records")

// qualityTable has a line for each job: dataset, the job's other sections, metric, best test loss, its release,
// the beginning of today's model hash, and the job.RunRules of that hash, which are 0 in a new line.
const qualityTable = "testdata/quality.tsv"

var reportedHash = regexp.MustCompile(`"model_sha256": ?"(\w{12})`)

// TestQuality fails if the test loss of a job is more than 1% above the best of the released versions, or if
// its model has changed. After an intended change of training, raise job.RunRules, and run it with -update.
func TestQuality(t *testing.T) {
	if testing.Short() {
		t.Skip("trains dozens of models")
	}
	t.Parallel()
	p := newPlace(t)
	sets := writeQualitySets(p)
	lines := strings.Split(strings.TrimSpace(readFile(t, qualityTable)), "\n")
	for i, line := range lines[1:] {
		cells := strings.Split(line, "\t")
		set, sections, metric := cells[0], cells[1], cells[2]
		p.write("job.yaml", fmt.Sprintf("{data: {%s}, %s, output: out%d}", sets[set], sections, i))
		if *releases != "" {
			copy(cells[3:], bestOfReleases(p, metric, cells[3], cells[4]))
		}
		best, err := strconv.ParseFloat(cells[3], 64)
		if err != nil {
			t.Fatal(err)
		}
		report := p.ok("train", "job.yaml", "--json")
		loss := reportedTestLoss([]byte(report), metric)
		t.Logf("%.3f\t%s\t%s", loss/best, set, sections)
		if !(loss <= 1.01*best) {
			t.Errorf("%s, %s: the loss (%s) is %.6g, and was %.6g in %s", set, sections, metric, loss, best, cells[4])
		}
		hash := reportedHash.FindStringSubmatch(report)[1]
		if err := checkStoredHash(hash, cells[5], cells[6], *update); err != nil {
			t.Errorf("%s, %s: %v", set, sections, err)
		} else {
			cells[5], cells[6] = hash, currentRules
		}
		lines[i+1] = strings.Join(cells, "\t")
	}
	if *releases != "" || *update {
		if err := os.WriteFile(qualityTable, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestQualityTableHasAllKindsAndOptimizers(t *testing.T) {
	var schema struct {
		Properties map[string]struct {
			Properties struct{ Kind struct{ Enum []string } }
		}
	}
	if err := json.Unmarshal([]byte(newPlace(t).ok("job", "schema")), &schema); err != nil {
		t.Fatal(err)
	}
	table := readFile(t, qualityTable)
	for _, section := range []string{"model", "optimizer"} {
		kinds := schema.Properties[section].Properties.Kind.Enum
		if len(kinds) == 0 {
			t.Errorf("the schema lists no %s.kind", section)
		}
		for _, kind := range kinds {
			if kind == "custom" { // its quality is that of the user's model
				continue
			}
			if !regexp.MustCompile(section + `: \{kind: ` + kind + `\b`).MatchString(table) {
				t.Errorf("%s has no job with %s.kind %s", qualityTable, section, kind)
			}
		}
	}
}

// writeQualitySets returns the keys of the data section for each dataset.
func writeQualitySets(p *place) map[string]string {
	root, err := filepath.Abs("../..")
	if err != nil {
		p.t.Fatal(err)
	}
	sets := map[string]string{
		"a9a":    fmt.Sprintf("train: {path: %q}, test: {path: %q}", root+"/experiments/a9a/a9a.svm.zst", root+"/experiments/a9a/a9a.t.svm.zst"),
		"digits": fmt.Sprintf("train: {path: %q}, holdout: 0.4", root+"/method/softmax/testdata/digits.svm.gz"),
		"churn":  fmt.Sprintf("train: {path: %q}, holdout: 0.4, label: {column: churned}", root+"/examples/churn/customers.csv"),
	}
	for name, set := range generatedSets {
		sets[name] = set.write(p, name)
	}
	return sets
}

// reportedTestLoss returns a report's metric of the test or held-out rows so that lower is better, or NaN.
func reportedTestLoss(report []byte, metric string) float64 {
	var r struct{ Metrics map[string]map[string]any }
	if json.Unmarshal(report, &r) != nil {
		return math.NaN()
	}
	name, complement := strings.CutPrefix(metric, "1-")
	for _, part := range []string{"test", "holdout"} {
		if value, ok := r.Metrics[part][name].(float64); ok && complement {
			return 1 - value
		} else if ok {
			return value
		}
	}
	return math.NaN()
}

// bestOfReleases returns the lowest loss of job.yaml, and the release that has it. The recorded loss counts too, unless
// its release is among the binaries, so a new release can be added without the binaries of the earlier ones.
func bestOfReleases(p *place, metric, recorded, release string) (cells []string) {
	best := math.Inf(1)
	if loss, _ := strconv.ParseFloat(recorded, 64); loss > 0 && !strings.Contains(*releases, "parley-"+release) {
		best, cells = loss, []string{recorded, release}
	}
	for binary := range strings.SplitSeq(*releases, ",") {
		scratch := p.t.TempDir()
		c := exec.Command(binary, "train", p.path("job.yaml"), "--json", "output="+filepath.Join(scratch, "out"))
		c.Env = append(os.Environ(), "XDG_CACHE_HOME="+scratch)
		report, _ := c.Output() // a release that lacks the kind or a key has no report
		rounded := fmt.Sprintf("%.6g", reportedTestLoss(report, metric))
		if loss, _ := strconv.ParseFloat(rounded, 64); loss < best {
			best = loss
			cells = []string{rounded, strings.TrimPrefix(filepath.Base(binary), "parley-")}
		}
	}
	if cells == nil {
		p.t.Fatalf("no release reports %s for %s", metric, p.read("job.yaml"))
	}
	return cells
}
