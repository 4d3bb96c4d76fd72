package layers

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
)

// TestOtherPlatforms type-checks the code as the builds for other platforms see it. That finds missing files and system
// calls in seconds, where a build with an empty cache takes minutes. scripts/cross.sh has the builds.
// For macOS it checks all tests too.
func TestOtherPlatforms(t *testing.T) {
	if testing.Short() {
		t.Skip("it reads the sources of all dependencies")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(300)) // nearly all that is allocated stays in use
	c := &typeChecker{t: t, positions: token.NewFileSet(), files: map[string]*ast.File{}}
	c.check("darwin", "arm64", "-test", module+"/...")
	c.check("darwin", "amd64", "-test", module+"/...")
	c.check("linux", "arm64", module+"/cmd/parley")
	c.check("windows", "amd64", "-test", module+"/model")
}

// listedPackage is what go list prints of a package.
type listedPackage struct {
	ImportPath, Dir string
	ForTest         string // the package for whose tests this variant is built
	GoFiles         []string
	ImportMap       map[string]string // from the path in the source, where that is not the ImportPath
}

// typeChecker parses each file once for all platforms.
type typeChecker struct {
	t         *testing.T
	positions *token.FileSet
	files     map[string]*ast.File
}

type importerFunc func(path string) *types.Package

func (f importerFunc) Import(path string) (*types.Package, error) { return f(path), nil }

// check checks the packages that go list finds for some arguments, and the declarations of their dependencies.
func (c *typeChecker) check(system, arch string, arguments ...string) {
	const fields = "-json=ImportPath,Dir,ForTest,GoFiles,ImportMap"
	list := exec.Command("go", append([]string{"list", "-deps", fields}, arguments...)...)
	list.Env, list.Stderr = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0"), os.Stderr
	text, err := list.Output()
	if err != nil {
		c.t.Fatalf("%s/%s: go list: %v", system, arch, err)
	}
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	for decoder := json.NewDecoder(bytes.NewReader(text)); decoder.More(); { // dependencies come first
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			c.t.Fatal(err)
		}
		if p.ImportPath == "unsafe" || strings.HasSuffix(p.ImportPath, ".test") { // the latter is generated
			continue
		}
		path, _, _ := strings.Cut(p.ImportPath, " ") // a variant for tests has the name of the test after its path
		// A dependency that is compiled again for the tests of another package has no new code.
		repeated := p.ForTest != "" && p.ForTest != strings.TrimSuffix(path, "_test")
		config := types.Config{
			IgnoreFuncBodies: repeated || !within(strings.TrimSuffix(path, "_test"), module),
			Sizes:            types.SizesFor("gc", arch),
			Importer:         importerFunc(func(path string) *types.Package { return checked[cmp.Or(p.ImportMap[path], path)] }),
			Error:            func(err error) { c.t.Errorf("%s/%s: %v", system, arch, err) },
		}
		checked[p.ImportPath], _ = config.Check(path, c.positions, c.parse(p), nil)
	}
}

func (c *typeChecker) parse(p listedPackage) (files []*ast.File) {
	for _, name := range p.GoFiles {
		name = filepath.Join(p.Dir, name)
		if c.files[name] == nil {
			file, err := parser.ParseFile(c.positions, name, nil, parser.SkipObjectResolution)
			if err != nil {
				c.t.Fatal(err)
			}
			c.files[name] = file
		}
		files = append(files, c.files[name])
	}
	return files
}
