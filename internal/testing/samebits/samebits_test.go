// Package samebits has only tests. They read the module's source, and reject arithmetic whose result depends on
// the processor (docs/adr/0005-same-bits.md): products that the compiler may fuse with an addition, and
// the inexact functions of other modules. scripts/same-bits.sh checks the results themselves, which takes minutes.
package samebits

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// exempt lists the directories and files on which no model depends, with the reason. All others are checked.
var exempt = map[string]string{
	"coordinator/loss.go":                    "estimates the progress for display",
	"custom/custom.go":                       "draws the initial values of a user's model, whose bits a probe batch compares between nodes",
	"internal/testing/testmodel":             "is a user's model, whose bits a probe batch compares between nodes",
	"datashard/parsebench":                   "generates data for a benchmark",
	"internal/usermodel/graph":               "serves a PyTorch module, whose own outputs depend on the processor and are compared with it",
	"runner/survey":                          "profiles data and drafts a job file, which is an input of training",
	"internal/report/chart":                  "draws charts",
	"internal/numeric/smallfit":              "fits for the warnings of selfcheck and the drafts of survey",
	"internal/artifact/inference/summary.go": "derives p-values and intervals from a saved model",
	"internal/report":                        "describes saved models",
	"internal/diagnostics/leakage":           "only warns",
	"internal/diagnostics/selfcheck":         "only warns",
	"runner/tune/search":                     "proposes the settings of trials, each of which is a reproducible job",
	"node/httpapi":                           "draws pages",
	"predict/evaluate":                       "evaluates saved models",
	"test/sim":                               "tests the protocol",
}

// exactMath are the functions of package math whose results IEEE 754 defines.
var exactMath = strings.Fields(`Abs Ceil Copysign FMA Float32bits Float32frombits Float64bits Float64frombits Floor
	Frexp Ilogb Inf IsInf IsNaN Ldexp Logb Max Min Mod Modf NaN Nextafter Nextafter32 Pow10 Remainder Round RoundToEven
	Signbit Sqrt Trunc`)

// dependsOnProcessor reports whether a function of another module may use assembly or fused operations.
func dependsOnProcessor(f *types.Func) bool {
	switch path := f.Pkg().Path(); path {
	case "math":
		return !slices.Contains(exactMath, f.Name())
	case "math/rand", "math/rand/v2":
		return slices.Contains([]string{"NormFloat64", "ExpFloat64", "NewZipf"}, f.Name())
	case "gonum.org/v1/gonum/graph": // it has only the interfaces of graphs, and no arithmetic
		return false
	default:
		return path == "math/cmplx" || strings.HasPrefix(path, "gonum.org/")
	}
}

func isExempt(path string) bool {
	for prefix := range exempt {
		if path == prefix || strings.HasPrefix(path, prefix+"/") {
			return true
		}
	}
	return false
}

// findings returns the violations in the files that are not exempt, by position.
func findings(p *program) map[string]string {
	found := map[string]string{}
	finder := newFusionFinder(p, func(product, sum token.Pos) {
		if position := p.positions.Position(product); !isExempt(position.Filename) {
			found[position.String()] = fmt.Sprintf(
				"the product may be fused with the sum at %s: round it with float32(…) or float64(…)", p.positions.Position(sum))
		}
	})
	for _, file := range p.files {
		if isExempt(p.positions.File(file.Pos()).Name()) {
			continue
		}
		finder.check(file)
		for node := range ast.Preorder(file) {
			name, _ := node.(*ast.Ident)
			if f, ok := p.Uses[name].(*types.Func); ok && f.Pkg() != nil && dependsOnProcessor(f) {
				found[p.positions.Position(name.Pos()).String()] = f.FullName() + " depends on the processor: use internal/linalg"
			}
		}
	}
	return found
}

func TestArithmeticIsPortable(t *testing.T) {
	if testing.Short() {
		t.Skip("type-checks the whole module")
	}
	var packages, specialized []string
	for _, p := range goList(t, "amd64", "-find", "./...") {
		if isExempt(strings.TrimPrefix(p.Dir, p.Module.Dir+"/")) {
			continue
		}
		packages = append(packages, p.ImportPath)
		if slices.ContainsFunc(p.GoFiles, func(name string) bool { return strings.HasSuffix(name, "_amd64.go") }) {
			specialized = append(specialized, p.ImportPath)
		}
	}
	found := findings(load(t, "arm64", packages...))
	maps.Copy(found, findings(load(t, "amd64", specialized...))) // fuses with GOAMD64=v3
	for _, position := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("%s: %s", position, found[position])
	}
}

func TestExemptPathsExist(t *testing.T) {
	for path := range exempt {
		if _, err := os.Stat("../../../" + path); err != nil {
			t.Error(err)
		}
	}
}

func TestExamples(t *testing.T) {
	const dir = "testdata/examples"
	source, err := os.ReadFile(dir + "/examples.go")
	if err != nil {
		t.Fatal(err)
	}
	positions := fmt.Sprint(slices.Collect(maps.Keys(findings(load(t, "arm64", "./internal/testing/samebits/"+dir)))))
	for i, line := range strings.Split(string(source), "\n") {
		reported := strings.Contains(positions, fmt.Sprintf(".go:%d:", i+1))
		if reported != strings.HasSuffix(line, "// rejected") {
			t.Errorf("line %d, reported %v: %s", i+1, reported, line)
		}
	}
}
