package process

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/process/panics"
	"parley/internal/testing/testmodel"
	"parley/method"
	"parley/predict/export"
)

// TestFeatureTable tries each feature of the table in docs/README.md with each kind, and compares the command's answer.
func TestFeatureTable(t *testing.T) {
	longTest(t)
	table := readFeatureTable(t)
	probes := featureProbes()
	for feature := range table {
		if probes[feature] == nil {
			t.Fatalf("the row %q has no probe", feature)
		}
	}
	for _, name := range tableKinds() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			places := trainKind(t, name)
			for feature, probe := range probes {
				kinds, isListed := table[feature]
				if !isListed {
					t.Fatalf("the table has no row %q", feature)
				}
				var refusals []string
				has := slices.ContainsFunc(places, func(p *place) bool {
					refusal := probe(p)
					refusals = append(refusals, refusal)
					return refusal == ""
				})
				if has != slices.Contains(kinds, name) {
					t.Errorf("%s: the table says %v, but the command's refusals are %q", feature, !has, refusals)
				} else if !has {
					t.Logf("%s: %q", feature, refusals)
				}
			}
		})
	}
}

// tableKinds returns the values of --model.
func tableKinds() []string { return append(kind.Names(kind.All), "gam") }

// featureRow matches a row of the table, whose first cell has the key, flag or format of a feature as code.
var featureRow = regexp.MustCompile("(?m)^\\|[^|`]*`([^`]+)`[^|]*\\| (.*) \\|$")

// readFeatureTable returns the kinds of each feature.
func readFeatureTable(t *testing.T) map[string][]string {
	_, section, _ := strings.Cut(readFile(t, "../../docs/README.md"), "## Which kind has which feature\n")
	section, _, _ = strings.Cut(section, "\n## ")
	definition := regexp.MustCompile(`\*Linear kinds\* are ([^.]+)\.`).FindStringSubmatch(section)
	if definition == nil {
		t.Fatal("the section does not say which kinds are linear")
	}
	table := map[string][]string{}
	for _, row := range featureRow.FindAllStringSubmatch(section, -1) {
		cell := strings.Replace(row[2], "linear kinds", definition[1], 1)
		cell, isInverted := strings.CutPrefix(cell, "all")
		named := slices.DeleteFunc(strings.Fields(strings.ReplaceAll(cell, ",", "")), func(word string) bool {
			return word == "and" || word == "but"
		})
		for _, name := range named {
			if !slices.Contains(tableKinds(), name) {
				t.Fatalf("%s: %q is no kind", row[1], name)
			}
		}
		table[row[1]] = slices.DeleteFunc(tableKinds(), func(name string) bool {
			return slices.Contains(named, name) == isInverted
		})
	}
	return table
}

// A featureProbe tries a feature in a place of trainKind. It returns why that is not possible, or "".
type featureProbe func(*place) string

func featureProbes() map[string]featureProbe {
	command := func(args ...string) featureProbe {
		return func(p *place) string { return refusalOf(p, args...) }
	}
	validate := func(overrides ...string) featureProbe {
		return command(append([]string{"train", "job.yaml", "--dry-run"}, overrides...)...)
	}
	predict := func(flags ...string) featureProbe {
		return func(p *place) string {
			return refusalOf(p, append([]string{"predict", "out", laterRows(p), "--allow-exec"}, flags...)...)
		}
	}
	probes := map[string]featureProbe{
		"run.until":          validate("run.until=now", "run.publish.every=1m", "run.epochs=null", "data.holdout=null"),
		"run.publish":        validate("run.publish.keep=2"),
		"run.stop":           validate("run.stop.patience=2"),
		"model.class_weight": validate("model.class_weight=balanced"),
		"monotone":           validate("data.features=[{numeric: a, monotone: increasing}]"),
		"model.inference":    validate("model.inference=true"),
		"model.loss":         probeCustomLoss,
		"model.start_from":   probeStartFrom,
		"model.init": func(p *place) string {
			return refusalOf(p, "train", "job.yaml", "data.train="+laterRows(p), "model.init=out", "output=init")
		},
		"parley tune": command("tune", "job.yaml", "run.workers=1,2", "--dry-run"),
		"--explain":   predict("--explain", "1"),
		"--interval":  predict("--interval", "0.9"),
	}
	for _, format := range export.Names() {
		probes[format] = command("model", "export", "out", "--to", format, "--out", "exported."+format)
	}
	return probes
}

// probeCustomLoss tries a custom loss with each link, since a linear kind takes only its own.
func probeCustomLoss(p *place) (refusal string) {
	for _, link := range []string{"identity", "logit", "log"} {
		loss := fmt.Sprintf(`model.loss={expression: "pow(prediction - label, 2)", link: %s}`, link)
		refusal = refusalOf(p, "train", "job.yaml", "--dry-run", loss)
		if refusal == "" {
			break
		}
	}
	return refusal
}

// probeStartFrom also asks the kind whether it has anything to pass on, since every kind accepts the key.
func probeStartFrom(p *place) string {
	if refusal := refusalOf(p, "train", "job.yaml", "model.start_from=out", "output=next"); refusal != "" {
		return refusal
	}
	j := panics.Must(job.Load(p.path("job.yaml"), nil))
	if _, offers := method.HooksOf(j).(warmstart.Offerer); !offers && !j.Model.About().IsConvex() {
		return "the job takes nothing from the earlier model"
	}
	return ""
}

// refusalOf returns the usage error of a command, or "" if it succeeds. Any other failure fails the test.
func refusalOf(p *place, args ...string) string {
	o := p.run(args...)
	if o.code == exitDone {
		return ""
	}
	if o.code != exitUsage {
		p.t.Errorf("%v: exit code %d\n%s", args, o.code, o.stderr)
	}
	return o.stderr
}

// laterRows returns the file of rows that the model of a place has not learned.
func laterRows(p *place) string {
	if p.exists("later.jsonl") {
		return "later.jsonl"
	}
	return "later.csv"
}

// trainKind returns places with a job.yaml of a kind, and its model in out. There is one for each type of label that
// the kind takes, since some features are only for classifiers, and others only for regression.
func trainKind(t *testing.T, name string) (places []*place) {
	about := kind.Of(name)
	add := func(file, data, model string) {
		const rows = 100
		lines := strings.SplitAfter(readFile(t, "testdata/conformance/"+file), "\n")
		p := newPlace(t)
		p.write("rows.csv", strings.Join(lines[:1+rows], ""))
		p.write("later.csv", lines[0]+strings.Join(lines[1+rows:1+2*rows], ""))
		p.write("job.yaml", fmt.Sprintf("data: {train: rows.csv, test: later.csv, %s}\nmodel: {%s}\noutput: out\n",
			data, model))
		p.ok("train", "job.yaml")
		places = append(places, p)
	}
	addTable := func(label, model string) { add("table.csv", "features: [{numeric: [a, b]}], label: "+label, model) }
	switch {
	case about.RunsCode:
		p := newPlace(t)
		testmodel.Write(t, p.dir, 200, testmodel.Command())
		p.write("later.jsonl", string(testmodel.Data(200, 2)))
		p.ok("train", "job.yaml", "output=out")
		places = append(places, p)
	case about.Recommends:
		add("events.csv", "user: user, item: item", "kind: "+name)
	case about.HasTopics():
		add("documents.csv", "text: {field: text}", "topics: 2, kind: "+name)
	case name == "gam": // spline makes sure of a curve, which model.gam might not find
		add("table.csv", "features: [{numeric: a, spline: 5}], label: sold", "kind: logistic")
		add("table.csv", "features: [{numeric: a, spline: 5}], label: amount", "kind: linear")
	case len(about.Losses) > 1:
		addTable("sold", "kind: "+name)
		addTable("amount", "kind: "+name)
	case slices.Contains(kind.With("class_weight"), name):
		addTable("sold", "kind: "+name)
	default:
		addTable("amount", "kind: "+name)
	}
	return places
}
