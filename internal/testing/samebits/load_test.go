package samebits

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// listedPackage is the output of go list for one package.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
	Module                  struct {
		Main bool
		Dir  string
	}
}

// goList runs go list in the root of the module. An empty arch is that of this machine.
func goList(t *testing.T, arch string, args ...string) (packages []listedPackage) {
	t.Helper()
	c := exec.Command("go", append([]string{"list", "-json=ImportPath,Dir,Export,GoFiles,Module"}, args...)...)
	c.Dir = "../../.."
	c.Env = append(os.Environ(), "GOARCH="+arch, "CGO_ENABLED=0")
	c.Stderr = os.Stderr
	output, err := c.Output()
	if err != nil {
		t.Fatal(err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	return packages
}

// program is the type-checked source of packages of this module. Its file names are relative to the module.
type program struct {
	types.Info
	positions *token.FileSet
	files     []*ast.File
	packages  map[string]*types.Package
	external  types.Importer
}

// load type-checks the files that an architecture compiles. The types of other modules come from this
// machine's build cache, so nothing is cross-compiled.
func load(t *testing.T, arch string, patterns ...string) *program {
	listed := goList(t, arch, append([]string{"-deps"}, patterns...)...)
	p := &program{positions: token.NewFileSet(), packages: map[string]*types.Package{}}
	p.Types = map[ast.Expr]types.TypeAndValue{}
	p.Defs = map[*ast.Ident]types.Object{}
	p.Uses = map[*ast.Ident]types.Object{}
	p.external = importer.ForCompiler(p.positions, "gc", exportData(t, listed))
	for _, l := range listed { // dependencies come first
		if !l.Module.Main {
			continue
		}
		if err := p.add(l); err != nil {
			t.Fatal(err)
		}
	}
	return p
}

func exportData(t *testing.T, listed []listedPackage) importer.Lookup {
	args := []string{"-e", "-export", "-trimpath"}
	for _, l := range listed {
		if !l.Module.Main {
			args = append(args, l.ImportPath)
		}
	}
	files := map[string]string{}
	for _, l := range goList(t, "", args...) {
		files[l.ImportPath] = l.Export
	}
	return func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
}

func (p *program) add(l listedPackage) error {
	// Reading the directory makes a new file invalidate the cached result of go test.
	if _, err := os.ReadDir(l.Dir); err != nil {
		return err
	}
	first := len(p.files)
	for _, name := range l.GoFiles {
		path := filepath.Join(l.Dir, name)
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(p.positions, strings.TrimPrefix(path, l.Module.Dir+"/"), source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		p.files = append(p.files, file)
	}
	checked, err := (&types.Config{Importer: p}).Check(l.ImportPath, p.positions, p.files[first:], &p.Info)
	p.packages[l.ImportPath] = checked
	return err
}

// Import implements types.Importer.
func (p *program) Import(path string) (*types.Package, error) {
	if own := p.packages[path]; own != nil {
		return own, nil
	}
	return p.external.Import(path)
}
