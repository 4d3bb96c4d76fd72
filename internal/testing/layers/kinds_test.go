package layers

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/job/kind"
)

// kindTables may tell all kinds apart. Here and below a place is a file, or a folder with all below it.
var kindTables = []string{"internal/job/kind", "internal/job/model.go", "method/method.go", "method/models", "predict/view"}

// A family is the kinds and methods that share code. Only its places may check for it, by a name or by a mark: a
// size that is compared with 0, a pointer or a list that is tested for presence, an option, or a predicate.
// A kind or method that is not listed has the places method/NAME and internal/job/NAME.go.
type family struct{ names, marks, places []string }

var families = []family{
	{names: []string{"logistic", "softmax", "linear", "hinge", "poisson", "gamma", "tweedie", "quantile",
		"newton", "lbfgs", "quasi_newton", "irls", "additive"},
		marks: []string{"Inference", "GAM", "Basis != nil", "Effects != 0", "HasTerms()", "HasPenalties()", "Additive()", "IsAdditive()", "IsLinear()"},
		places: []string{"method/linear", "method/softmax", "method/irls", "method/gam",
			"internal/numeric/basis", "internal/artifact/inference", "internal/report/effects", "internal/artifact/linear.go",
			"internal/job/linear.go", "internal/job/additive.go", "internal/job/glm.go"}},
	{names: []string{"fm", "gibbs", "stagewise"},
		marks:  []string{"Rank != 0", "Factors != 0", "Samples()", "Stagewise()"},
		places: []string{"method/fm", "internal/job/fm.go"}},
	{names: []string{"mlp", "wide_deep"},
		marks:  []string{"Dim != 0", "Layers != nil", "Hidden != nil", "FM"},
		places: []string{"method/neural", "internal/job/network.go", "internal/plan/layers.go"}},
	// internal/feature implements the encodings of events and of trees, which kind.Kind.IDsOnly and OrderOnly select.
	{names: []string{"als"},
		marks: []string{"Events", "Events()", "Users != 0", `Model.Confidence != ""`, "Recommender != nil",
			`Data.User != ""`, `Data.Item != ""`, `Spec.User != ""`, `Spec.Item != ""`},
		places: []string{"method/als", "internal/job/als.go", "internal/feature", "internal/plan/describe.go",
			"internal/numeric/metric/ranking.go", "predict/recommend", "predict/evaluate/recommend.go", "predict/evaluate/text.go"}},
	{names: []string{"gbdt", "boosting"},
		marks: []string{"Trees", "Trees != 0", "Trees != nil", "Leaves != 0", "MinRows != 0", "RowFraction != 0",
			"ColumnFraction != 0", "AutoKeys != nil", "FixedTrees()"},
		places: []string{"method/gbdt", "internal/job/gbdt.go", "internal/feature"}},
	{names: []string{"lsi", "lda", "nmf", "lanczos", "online_em", "hals"},
		marks: []string{"Topics != 0", "Components != 0", "HasTopics()"},
		places: []string{"method/topic", "method/lsi", "method/lda", "method/nmf",
			"internal/report/topics", "internal/report/explain/topics.go", "internal/job/lsi.go", "internal/job/topics.go"}},
}

// kindExceptions are the other places that may check for a kind, and why. One that is not needed is a fault.
var kindExceptions = map[string]string{
	"predict/export":                        "a foreign format holds certain kinds, each in its own way, and rejects the others",
	"runner/survey":                         "it recommends a kind, and drafts a job for it",
	"method/als/alstrain/hooks.go":          "als has model.rank too, which is 0 until it is chosen",
	"method/als/alstrain/poorl2.go":         "als has model.rank too, which is 0 until it is chosen",
	"internal/job/runrules.go":              "what earlier releases did for certain methods, which never changes",
	"internal/job/foreignkeys.go":           "a key of another tool, such as alpha, has a different meaning for each kind",
	"internal/feature/fitting/documents.go": "model.inference is an option of the features too: it takes no words unasked",
	"internal/feature/fitting/finish.go":    "model.inference is an option of the features too: it drops their reference levels",
}

// kindReaders lists the packages that are for one kind alone, whose files only the kind's own package can decode.
var kindReaders = map[string][]string{
	module + "/method/gbdt": {"predict/trees", "predict/export/lightgbm", "predict/export/onnx", "predict/export/sql"},
	module + "/method/als":  {"predict/recommend"},

	module + "/method/custom":        {"predict", "node/agent"}, // they own its model processes, which no hook could
	module + "/method/linear/newton": {"test/sim"},              // its example of a full-batch method
}

// A kindCheck is a name or a mark by which code tells kinds apart.
type kindCheck struct{ word, where string }

var (
	kindNames = slices.Concat(kind.Names(kind.All), kind.MethodNames())
	// Names are also those of losses and other things, so they count only beside an operand like this.
	kindOperand = regexp.MustCompile(`(?i)kind|method|About\(\)|^k\.Name$`)
	// kindEntry matches an entry of the table of kinds. Reading a field of it is a check even outside a condition,
	// since the value can be tested later under another name.
	kindEntry = regexp.MustCompile(`About\(\)$|^kind\.Of\(|^k$`)
)

// kindWords returns the names and the possible marks that a node of the syntax tree tests.
func kindWords(n ast.Node) (words []string) {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op == token.LAND || n.Op == token.LOR {
			return fieldNames(n.X, n.Y)
		}
		if n.Op.Precedence() == token.EQL.Precedence() {
			return append(compared(n.X, n.Y), compared(n.Y, n.X)...)
		}
	case *ast.SelectorExpr:
		if kindEntry.MatchString(types.ExprString(n.X)) {
			return []string{n.Sel.Name}
		}
	case *ast.IfStmt:
		return fieldNames(n.Cond)
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			if values := clause.(*ast.CaseClause).List; n.Tag != nil {
				words = append(words, compared(n.Tag, values...)...)
			} else {
				words = append(words, fieldNames(values...)...)
			}
		}
	case *ast.CallExpr:
		if types.ExprString(n.Fun) == "slices.Contains" {
			if list, ok := n.Args[0].(*ast.CompositeLit); ok {
				return compared(n.Args[1], list.Elts...)
			}
		}
		if s, ok := n.Fun.(*ast.SelectorExpr); ok && len(n.Args) == 0 {
			return []string{s.Sel.Name + "()"}
		}
	}
	return words
}

// compared is kindWords for the comparison of an operand with some values.
func compared(operand ast.Expr, values ...ast.Expr) (words []string) {
	for _, v := range values {
		text := types.ExprString(v)
		if call, ok := operand.(*ast.CallExpr); ok && text == "0" && types.ExprString(call.Fun) == "len" {
			return compared(call.Args[0], ast.NewIdent("nil"))
		}
		if sum, ok := operand.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
			return append(compared(sum.X, values...), compared(sum.Y, values...)...)
		}
		if s, ok := operand.(*ast.SelectorExpr); ok && (text == "0" || text == "nil") {
			words = append(words, s.Sel.Name+" != "+text)
		} else if ok && text == `""` { // the owner of the field tells Data.User from the user of a URL
			words = append(words, strings.Join(fieldNames(s.X, s), ".")+" != "+text)
		}
		if name := strings.Trim(text, `"`); name != text && slices.Contains(kindNames, name) && kindOperand.MatchString(types.ExprString(operand)) {
			words = append(words, name)
		}
	}
	return words
}

// fieldNames returns F for each expression x.F and !x.F.
func fieldNames(list ...ast.Expr) (names []string) {
	for _, x := range list {
		switch x := ast.Unparen(x).(type) {
		case *ast.SelectorExpr:
			names = append(names, x.Sel.Name)
		case *ast.UnaryExpr:
			names = append(names, fieldNames(x.X)...)
		}
	}
	return names
}

// placesOf returns where a word may be tested, or nil if it says nothing about the kind.
func placesOf(word string) []string {
	for _, f := range families {
		if slices.Contains(f.names, word) || slices.Contains(f.marks, word) {
			return slices.Concat(kindTables, f.places)
		}
	}
	if slices.Contains(kindNames, word) {
		return append([]string{"method/" + word, "internal/job/" + word + ".go"}, kindTables...)
	}
	return nil
}

// checkKinds reports the checks for a kind and the imports of a kind's package that are out of place.
func checkKinds(packages []*pkg, exceptions map[string]string) (faults []string) {
	const advice = "add a hook or a field of kind.Kind (docs/adr/0036-training-methods.md)"
	needless := maps.Clone(exceptions)
	for _, p := range packages {
		for path, where := range p.imports {
			if slices.Contains(kindReaders[path], p.path) {
				continue
			}
			shared := path == module+"/method/models" || path == module+"/method/pilot" // these serve many kinds
			if strings.HasPrefix(path, module+"/method/") && !shared && !within(p.path, "method") {
				faults = append(faults, fmt.Sprintf("%s: imports %s, the package of a kind: %s", where, path, advice))
			}
		}
		for _, c := range p.kindChecks {
			file, _, _ := strings.Cut(c.where, ":")
			has := func(place string) bool { return within(file, place) }
			if places := placesOf(c.word); places == nil || slices.ContainsFunc(places, has) {
				continue
			}
			maps.DeleteFunc(needless, func(place, _ string) bool { return has(place) })
			if !slices.ContainsFunc(slices.Collect(maps.Keys(exceptions)), has) {
				faults = append(faults, fmt.Sprintf("%s: checks for a kind by %s: %s", c.where, c.word, advice))
			}
		}
	}
	for place := range needless {
		faults = append(faults, fmt.Sprintf("%s checks for no kind any more: remove it from kindExceptions", place))
	}
	slices.Sort(faults)
	return slices.Compact(faults)
}

func TestCheckFindsKinds(t *testing.T) {
	for _, c := range []struct {
		pkg, code string
		faults    int
	}{
		{"ps", `if m.Kind == "lda" {}`, 1},
		{"ps", `_ = "minibatch" != j.Method().Name`, 1},
		{"ps", `switch m.Kind { case "fm", "poisson": }`, 2},
		{"ps", `_ = slices.Contains([]string{"nmf"}, m.Kind)`, 1},
		{"ps", `_ = m.Rank > 0 || len(m.Layers) == 0 || m.Basis != nil`, 3},
		{"ps", `if !m.GAM {}; switch { case m.Inference: }`, 2},
		{"ps", `_ = b.HasTerms()`, 1},
		{"ps", `if j.Model.About().Trees {}`, 1},
		{"ps", `events := kind.Of(m.Kind).Events`, 1},
		{"ps", `_ = l.Spec.Trees || j.Model.Leaves > 0 || r.Trees != nil || j.Model.FixedTrees()`, 4},
		{"ps", `_ = j.Data.User+j.Data.Item != "" || train.Users > 0 || k.Name == "als"`, 4},
		{"ps", `_ = j.User != "" || j.Model.About().Dense`, 0},
		{"ps", `_ = m.Loss == "softmax" || m.Rank > n`, 0},
		{"method/fm", `_ = m.Rank > 0`, 0},
		{"method/fm", `_ = m.Topics > 0`, 1},
		{"internal/job/kind", `_ = m.Topics > 0`, 0},
	} {
		if faults := checkKinds([]*pkg{source(c.pkg, "func f() {"+c.code+"}")}, nil); len(faults) != c.faults {
			t.Errorf("%s in %s: faults %q, want %d", c.code, c.pkg, faults, c.faults)
		}
	}
	if faults := checkKinds([]*pkg{imports("node", "parley/method/lda", "parley/method/models")}, nil); len(faults) != 1 {
		t.Errorf("faults %q, want one of the import of lda", faults)
	}
	faults := checkKinds([]*pkg{source("ps", "var _ = m.Dim > 0")}, map[string]string{"ps": "needed", "sim": "needless"})
	if len(faults) != 1 || !strings.HasPrefix(faults[0], "sim") {
		t.Errorf("faults %q, want one of the needless exception", faults)
	}
}
