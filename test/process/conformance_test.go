package process

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/model"
)

var otherBuild = flag.String("build", "",
	`command of another build, such as "qemu-aarch64 /tmp/parley": TestConformance only compares it with the stored results`)

const (
	conformanceDir     = "testdata/conformance/"
	conformanceResults = conformanceDir + "results.tsv"
	conformanceRows    = 40 // are predicted
)

// conformanceCase is an entry of cases.yaml, which documents the fields.
type conformanceCase struct {
	Job                 map[string]any
	Link, Command, Rows string
	Before, Reports     []string
	Short               bool
}

func readConformanceCases(t *testing.T) (full, variants map[string]conformanceCase) {
	var file struct{ Full, Variants map[string]conformanceCase }
	succeed(t, yaml.Unmarshal([]byte(readFile(t, conformanceDir+"cases.yaml")), &file))
	return file.Full, file.Variants
}

func succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestConformance checks what every model kind and training method must provide:
//
//   - the stored model hash, metrics and predictions;
//   - the same model on a cluster, also through failures and a resume;
//   - a saved model that is complete by itself, and predicts the same in batch and when served;
//   - contributions that add up to the margin.
func TestConformance(t *testing.T) {
	t.Parallel()
	full, all := readConformanceCases(t)
	maps.Copy(all, full)
	stored := readStoredResults(t)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) {
			c := all[name]
			if !c.Short {
				skipIfShort(t)
			}
			run := trainConformanceCase(t, c)
			stored.check(t, name, run.result())
			if _, isFull := full[name]; isFull && *otherBuild == "" {
				run.checkServing()
				checkOverTCP(t, run.dir)
				checkThroughFaults(t, run.dir)
			}
		})
	}
	if *update {
		maps.DeleteFunc(stored, func(name string, _ conformanceResult) bool { return all[name].Job == nil })
		stored.write(t)
	}
}

func TestConformanceHasAllKindsAndMethods(t *testing.T) {
	full, _ := readConformanceCases(t)
	stored := readStoredResults(t)
	for column, names := range map[string][]string{"kind": builtInKinds(), "method": kind.MethodNames()} {
		covered := map[string]bool{}
		for name := range full {
			covered[stored[name][column]] = true
		}
		for _, name := range names {
			if !covered[name] {
				t.Errorf("the %s %s needs a full case in %scases.yaml", column, name, conformanceDir)
			}
		}
	}
}

// builtInKinds returns the kinds that run no code of the user. The cases run in virtual time, which cannot wait for a
// model process, so custom_test.go checks the same promises for the kind custom.
func builtInKinds() []string {
	return kind.Names(func(k *kind.Kind) bool { return !k.RunsCode })
}

// conformanceResult has a value for each of resultColumns.
type conformanceResult map[string]string

var resultColumns = []string{"kind", "method", "model", "files", "predictions", "figures", "report", "rules"}

// storedResults are the lines of results.tsv, by the name of their case.
type storedResults map[string]conformanceResult

func readStoredResults(t *testing.T) storedResults {
	stored := storedResults{}
	for _, line := range strings.Split(strings.TrimSpace(readFile(t, conformanceResults)), "\n")[1:] {
		cells := strings.Split(line, "\t")
		stored[cells[0]] = conformanceResult{}
		for i, column := range resultColumns {
			stored[cells[0]][column] = cells[i+1]
		}
	}
	return stored
}

func (s storedResults) check(t *testing.T, name string, got conformanceResult) {
	if err := checkStoredHash(got["model"], s[name]["model"], s[name]["rules"], *update); s[name] != nil && err != nil {
		t.Fatal(err)
	}
	if *update {
		s[name] = got
	}
	if s[name] == nil {
		t.Fatal("the case has no stored result: record it with -update")
	}
	for _, column := range resultColumns {
		if want := s[name][column]; got[column] != want {
			t.Errorf("%s:\n got %s\nwant %s", column, got[column], want)
		}
	}
}

func (s storedResults) write(t *testing.T) {
	text := "case\t" + strings.Join(resultColumns, "\t") + "\n"
	for _, name := range slices.Sorted(maps.Keys(s)) {
		text += name
		for _, column := range resultColumns {
			text += "\t" + s[name][column]
		}
		text += "\n"
	}
	succeed(t, os.WriteFile(conformanceResults, []byte(text), 0o644))
}

// conformanceRun is a trained case. Its directory has job.yaml, the job's output in out, the model alone in
// moved, and the rows to predict in new.csv.
type conformanceRun struct {
	*place
	conformanceCase
	predictions string // JSON lines with contributions, or the output of Command
}

func trainConformanceCase(t *testing.T, c conformanceCase) *conformanceRun {
	r := &conformanceRun{place: newPlace(t), conformanceCase: c}
	text, err := yaml.Marshal(c.Job)
	succeed(t, err)
	r.write("job.yaml", string(text)+"output: out\n")
	file := c.Job["data"].(map[string]any)["train"].(string)
	r.write(file, readFile(t, conformanceDir+file))
	rows := strings.SplitAfter(readFile(t, conformanceDir+cmp.Or(c.Rows, file)), "\n")
	newFile := "new" + filepath.Ext(file)
	r.write(newFile, strings.Join(rows[:1+conformanceRows], ""))

	for _, command := range c.Before {
		r.execute(strings.Fields(command)...)
	}
	r.execute("train", "job.yaml", "--servers=1", "--trainers=1", "--cache-limit=0")
	succeed(t, os.CopyFS(r.path("moved"), os.DirFS(r.path("out/model"))))
	succeed(t, os.RemoveAll(r.path("out/model")))
	switch c.Command {
	case "":
		r.predictions = r.execute("predict", "moved", newFile, "--explain=10", "--out-format=jsonl")
	case "recommend":
		r.predictions = r.execute("recommend", "moved") + r.execute("recommend", "moved", "--history", newFile)
	default:
		r.predictions = r.execute(c.Command, "moved", newFile)
	}
	return r
}

// execute runs a command of the build under test, and returns its standard output.
func (r *conformanceRun) execute(args ...string) string {
	if *otherBuild == "" {
		return r.ok(args...)
	}
	words := append(strings.Fields(*otherBuild), args...)
	var stderr strings.Builder
	c := exec.CommandContext(r.t.Context(), words[0], words[1:]...)
	c.Dir = r.dir
	c.Stderr = &stderr
	stdout, err := c.Output()
	if err != nil {
		r.t.Fatalf("%v: %v\n%s", words, err, &stderr)
	}
	return string(stdout)
}

func (r *conformanceRun) result() conformanceResult {
	report := r.report("out")
	loaded, err := model.Open(r.path("moved"))
	succeed(r.t, err)
	if loaded.SHA256() != report.ModelSHA256 {
		r.t.Errorf("the loaded model has the hash %s, and the report %s", loaded.SHA256(), report.ModelSHA256)
	}
	saved, err := artifact.Open(r.path("moved"))
	succeed(r.t, err)
	var trained job.Job
	succeed(r.t, json.Unmarshal(saved.Job, &trained))
	return conformanceResult{
		"kind":        loaded.Kind(),
		"method":      trained.Method().Name,
		"model":       report.ModelSHA256[:12],
		"files":       modelFilesDigest(r.t, r.path("moved")),
		"predictions": shortDigest([]byte(r.predictions)),
		"figures":     r.figuresDigest(report),
		"report":      reportSummary(report),
		"rules":       currentRules,
	}
}

var (
	figure = regexp.MustCompile(`-?\d+(\.\d+)?(e[-+]?\d+)?`)
	// incidental matches digits that are not results: in styles, code, hashes and versions, and the fields of model.json
	// that depend on the machine.
	incidental = regexp.MustCompile(`(?s)<style.*?</style>|<script( type="module")?>.*?</script>|\b[0-9a-f]{64}\b|\d+\.\d+\.\d+|avx2`)
)

// figuresDigest covers the numbers in the job's report, and in the output and pages of the case's Reports. It ignores
// their wording, and digits beyond the fifth, which may depend on the processor.
func (r *conformanceRun) figuresDigest(report *artifact.Report) string {
	encoded, err := json.Marshal([]any{report.Metrics, report.Threshold, report.Evaluation, report.Warnings})
	succeed(r.t, err)
	text := string(encoded)
	for _, command := range r.Reports {
		text += "\n" + r.execute(strings.Fields(command)...)
		if _, page, ok := strings.Cut(command, "--html="); ok {
			text += r.read(page)
		}
	}
	text = incidental.ReplaceAllString(strings.ReplaceAll(text, r.dir, ""), "")
	succeed(r.t, os.WriteFile(filepath.Join(r.t.ArtifactDir(), "figures.txt"), []byte(text), 0o644))
	var rounded []byte
	for _, digits := range figure.FindAllString(text, -1) {
		if x, _ := strconv.ParseFloat(digits, 64); math.Abs(x) > 1e-9 {
			rounded = fmt.Appendf(rounded, "%.5g ", float32(x))
		}
	}
	return shortDigest(rounded)
}

func shortDigest(data []byte) string { return fmt.Sprintf("%.6x", sha256.Sum256(data)) }

// modelFilesDigest covers what the model hash does not, such as standard errors and the baseline for drift.
// It leaves out model.json, which has paths and the version.
func modelFilesDigest(t testing.TB, dir string) string {
	entries, err := os.ReadDir(dir)
	succeed(t, err)
	var all []byte
	for _, entry := range entries {
		if entry.Name() != "model.json" {
			data, err := os.ReadFile(filepath.Join(dir, entry.Name()))
			succeed(t, err)
			all = append(all, data...)
		}
	}
	return shortDigest(all)
}

// reportSummary lists the figures and warnings of a report that do not depend on the cluster.
func reportSummary(r *artifact.Report) string {
	text := fmt.Sprintf("epochs=%d objective=%.5g", r.Epochs, r.Objective)
	for _, name := range slices.Sorted(maps.Keys(r.Metrics.Train)) {
		text += fmt.Sprintf(" %s=%.5g", name, r.Metrics.Train[name])
	}
	for _, topic := range r.Topics {
		if topic.Share != nil {
			text += fmt.Sprintf(" share=%.4g", *topic.Share)
		}
	}
	for _, warning := range r.Warnings {
		text += " " + warning.Code
	}
	return text
}

// servedExplanation is the server's response for one row.
type servedExplanation struct {
	Value    float64 // the prediction as a number; for hinge, the margin
	Features []struct {
		Feature      string
		Contribution float64
	}
}

// checkServing compares the server with the command line.
func (r *conformanceRun) checkServing() {
	t := r.t.(*testing.T)
	server := r.serve("moved")
	if r.Command == "recommend" {
		r.checkServedItems(server)
		return
	}
	served := invoke(t, server, 200, r.read("new.csv"), "Content-Type", "text/csv", "Accept", "text/csv")
	sameText(t, r.ok(cmp.Or(r.Command, "predict"), "moved", "new.csv"), strings.ReplaceAll(served, ",", "\t"))
	if r.Command != "" {
		return
	}
	request, err := json.Marshal(map[string]any{"instances": csvRecords(r.read("new.csv")), "signature_name": "explanation"})
	succeed(t, err)
	var response struct{ Predictions []servedExplanation }
	succeed(t, json.Unmarshal([]byte(invoke(t, server, 200, string(request))), &response))
	r.checkContributions(response.Predictions)
}

// checkServedItems compares the recommendations of the server and of the command line.
func (r *conformanceRun) checkServedItems(server *agentProcess) {
	t := r.t.(*testing.T)
	want := map[string]string{}
	for _, row := range csvRecords(r.ok("recommend", "moved")) {
		want[row["user"]] += fmt.Sprintf(`,{"item":%q,"score":%s}`, row["item"], row["score"])
	}
	for user, items := range want {
		served := invoke(t, server, 200, fmt.Sprintf(`{"instances": [{"user": %q}]}`, user))
		sameText(t, `{"predictions":[[`+items[1:]+`]]}`, strings.TrimSpace(served))
	}
}

// csvRecords parses csv without quotes.
func csvRecords(text string) (records []map[string]string) {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	names := strings.Split(lines[0], ",")
	for _, line := range lines[1:] {
		record := map[string]string{}
		for i, cell := range strings.Split(line, ",") {
			record[names[i]] = cell
		}
		records = append(records, record)
	}
	return records
}

var linkFunctions = map[string]func(float64) float64{
	"identity": func(x float64) float64 { return x },
	"logit":    func(p float64) float64 { return math.Log(p / (1 - p)) },
	"log":      math.Log,
}

// checkContributions compares the contributions of predict and serve. If they are additive, the margin minus
// their sum is the bias, and thus the same in all rows.
func (r *conformanceRun) checkContributions(served []servedExplanation) {
	var biases []float64
	for i, line := range slices.Collect(strings.Lines(r.predictions)) {
		var row map[string]any
		succeed(r.t, json.Unmarshal([]byte(line), &row))
		contributions := map[any]float64{}
		var sum float64
		for k := 1; row[fmt.Sprint("feature_", k)] != nil; k++ {
			value := row[fmt.Sprint("contribution_", k)].(float64)
			contributions[row[fmt.Sprint("feature_", k)]] = value
			sum += value
		}
		for _, f := range served[i].Features {
			if f.Contribution != contributions[f.Feature] {
				r.t.Fatalf("row %d: serve explains it as %+v, and predict as %s", i, served[i], line)
			}
		}
		if r.Link != "" {
			biases = append(biases, linkFunctions[r.Link](served[i].Value)-sum)
		}
	}
	if r.Link != "" && !(slices.Max(biases)-slices.Min(biases) < 1e-4) {
		r.t.Errorf("the contributions do not add up to the margin: the rows leave %.4f", biases)
	}
}
