// Package layers holds the test that keeps the module's packages in their
// layers: no import between top-level folders runs upwards, cores know no sockets
// and no clocks, and every third-party module has its users and its reason.
// table_test.go is the table; check_test.go compares the module with it.
// kinds_test.go keeps the code of each model kind in that kind's packages.
// links_test.go checks the links of the documentation.
//
// The test reads source files rather than asking the go command, so that it
// sees the files of every platform at once.
package layers

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestModuleKeepsItsLayers(t *testing.T) {
	packages, err := load(os.DirFS("../../.."))
	if err != nil {
		t.Fatal(err)
	}
	if len(packages) < 5 {
		t.Fatalf("found %d packages: the test looks in the wrong place", len(packages))
	}
	for _, fault := range slices.Concat(check(packages), checkTable(packages), checkKinds(packages, kindExceptions)) {
		t.Error(fault)
	}
	for _, from := range []string{"predict", "model"} {
		if importsOf(packages, from)["internal/feature/fitting"] {
			t.Errorf("%s imports internal/feature/fitting, perhaps indirectly: prediction only applies a transform", from)
		}
	}
}

// importsOf returns a package and those of the module that it imports, directly or not.
func importsOf(packages []*pkg, from string) map[string]bool {
	found := map[string]bool{from: true}
	for before := 0; before < len(found); {
		before = len(found)
		for _, p := range packages {
			for path := range p.imports {
				if path, own := strings.CutPrefix(path, module+"/"); own && found[p.path] {
					found[path] = true
				}
			}
		}
	}
	return found
}

// TestCheckFinds holds the checker to each rule, on packages that break it.
func TestCheckFinds(t *testing.T) {
	for name, test := range map[string]struct {
		pkg  *pkg
		want string // in the only fault; empty for none
	}{
		"down":             {imports("trainer", "parley/internal/rows/batch"), ""},
		"up":               {imports("internal/rows/batch", "parley/trainer"), "no import between top-level folders runs upwards"},
		"up from the wire": {imports("proto/parley/v1", "parley/ps"), "no import between top-level folders runs upwards"},
		"up to node":       {imports("ps/psserver", "parley/node"), "no import between top-level folders runs upwards"},
		"up in a folder":   {imports("internal/rows/batch", "parley/internal/plan"), "in no earlier row"},
		"sideways":         {imports("internal/rows/batch", "parley/internal/job"), "in no earlier row"},
		"unknown package":  {imports("internal/util"), "add it to the order"},
		"unknown folder":   {imports("trainer", "parley/util"), "runs upwards"},
		"unknown import":   {imports("trainer", "parley/internal/util"), "imports internal/util, which is not in the order"},
		"trainer to ps":    {imports("trainer", "parley/ps"), "do not know each other"},
		"trainer to optim": {imports("trainer", "parley/ps/optim"), "do not know each other"},
		"convert to ps":    {imports("datashard/convert", "parley/ps"), "do not know each other"},
		"driver to wing":   {imports("ps/psclient", "parley/trainer"), "do not know each other"},
		"node in sim":      {imports("test/sim", "parley/node/upload"), "a seed would not replay a run"},
		"driver in sim":    {imports("test/sim", "parley/ps/psserver"), "a seed would not replay a run"},
		"ps to optim":      {imports("ps", "parley/ps/optim"), ""},
		"wire in a core":   {imports("ps", "parley/proto/parley/v1"), "only drivers and the coordinator"},
		"wire in rpc":      {imports("internal/net/rpc", "parley/proto/parley/v1", "google.golang.org/grpc/codes"), ""},
		"grpc in gossip":   {imports("node/gossip", "google.golang.org/grpc"), "gRPC belongs to drivers"},
		"net in a core":    {imports("coordinator", "net/netip"), "its driver owns the network"},
		"net in a driver":  {imports("ps/psserver", "net"), ""},
		"a like name":      {imports("trainer", "network"), ""},
		"rand":             {imports("trainer", "math/rand/v2"), "(seed, purpose, position)"},
		"signals":          {imports("node", "os/signal"), "handles signals"},
		"cgo":              {imports("internal/linalg", "C"), "no cgo"},
		"memberlist":       {imports("node", "github.com/hashicorp/memberlist"), "may not import github.com/hashicorp/memberlist"},
		"unknown module":   {imports("trainer", "example.com/x"), "docs/adr"},
		"test module":      {tests("trainer", "github.com/google/go-cmp/cmp"), ""},
		"test module used": {imports("trainer", "github.com/google/go-cmp/cmp"), "for tests alone"},
		"unknown in tests": {tests("trainer", "example.com/x"), "docs/adr"},
		"clock in a core":  {source("ps", `import "time"; var _ = time.Now`), "time.Now"},
		"renamed clock":    {source("ps", `import t "time"; func f() { t.Sleep(1) }`), "time.Sleep"},
		"dot import":       {source("ps", `import . "time"; var _ = Now`), "dot import of time"},
		"duration":         {source("ps", `import "time"; const x = time.Second`), ""},
		"not the package":  {source("ps", `var time struct{ Now int }; var _ = time.Now`), ""},
		"clock in driver":  {source("ps/psserver", `import "time"; var _ = time.Now`), ""},
		"exit":             {source("node", `import "os"; func f() { os.Exit(1) }`), "os.Exit"},
		"70 methods":       {source("ps", strings.Repeat("func (*T) f() {};", 70)), ""},
		"71 methods":       {source("ps", strings.Repeat("func (*T[X]) f() {};", 70)+"func (T[X]) g() {}"), "ps.T has 71 methods"},
		"exit in cmd":      {source("cmd/parley", `import "os"; func f() { os.Exit(1) }`), ""},
	} {
		faults := check([]*pkg{test.pkg})
		switch {
		case test.want == "" && len(faults) > 0:
			t.Errorf("%s: unexpected faults %q", name, faults)
		case test.want != "" && (len(faults) != 1 || !strings.Contains(faults[0], test.want)):
			t.Errorf("%s: faults %q, want one with %q", name, faults, test.want)
		}
	}
}

// TestCheckFindsNeedlessException removes the use that an exception is for.
func TestCheckFindsNeedlessException(t *testing.T) {
	excepted["ps time.Now"] = "a test"
	defer delete(excepted, "ps time.Now")
	used := source("ps", `import "time"; var _ = time.Now`)
	if faults := check([]*pkg{used}); len(faults) > 0 {
		t.Errorf("unexpected faults %q", faults)
	}
	faults := check([]*pkg{imports("ps")})
	if len(faults) != 1 || !strings.Contains(faults[0], "not needed any more") {
		t.Errorf("faults %q, want one of the exception", faults)
	}
}

func imports(path string, imports ...string) *pkg {
	p := &pkg{path: path, imports: map[string]string{}}
	for _, i := range imports {
		p.imports[i] = path + "/x.go:3"
	}
	return p
}

func tests(path string, imports ...string) *pkg {
	p := &pkg{path: path, testImports: map[string]string{}}
	for _, i := range imports {
		p.testImports[i] = path + "/x_test.go:3"
	}
	return p
}

// source is a package of one file.
func source(path, text string) *pkg {
	p := &pkg{path: path}
	if err := p.parse(path+"/x.go", []byte("package x; "+text)); err != nil {
		panic(err)
	}
	return p
}

// TestTableNamesPackages holds the table to the packages that there are.
func TestTableNamesPackages(t *testing.T) {
	var packages []*pkg
	for _, row := range order {
		for _, p := range row {
			packages = append(packages, &pkg{path: p})
		}
	}
	if faults := checkTable(packages); len(faults) > 0 {
		t.Errorf("unexpected faults %q", faults)
	}
	faults := checkTable(packages[1:])
	if want := "names " + packages[0].path + ", but there is no such package"; !strings.Contains(strings.Join(faults, "\n"), want) {
		t.Errorf("faults %q, want one that %s", faults, want)
	}
}
