package main

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// tree has the Go packages of all modules of the repository. It comes from their source instead of go list, so it
// includes the files of every platform, and needs no downloads.
type tree struct {
	modules  map[string]string     // the directory of each module, by its path
	packages map[string]*goPackage // by their directories
}

// goPackage is a directory with Go files. The packages that it imports are given by their directories too.
type goPackage struct {
	dir         string
	imports     []string
	embeds      []string // patterns of the files that are compiled into it
	hasAssembly bool

	testImports []string
	testStrings []string // the string constants of its tests, any of which may be the name of a file
}

var modulePath = regexp.MustCompile(`(?m)^module\s+(\S+)`)

// readTree reads the packages that some files belong to. It skips the files that do not exist any more.
func readTree(root fs.FS, files []string) (*tree, error) {
	t := &tree{modules: map[string]string{}, packages: map[string]*goPackage{}}
	var sources []string
	for _, name := range files {
		switch {
		case slices.Contains(strings.Split(name, "/"), "testdata"):
		case path.Ext(name) == ".go" || path.Ext(name) == ".s":
			sources = append(sources, name)
		case path.Base(name) == "go.mod":
			text, err := fs.ReadFile(root, name)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
			if found := modulePath.FindSubmatch(text); found != nil {
				t.modules[string(found[1])] = path.Dir(name)
			}
		}
	}
	for _, name := range sources {
		text, err := fs.ReadFile(root, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := t.add(name, text); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// add adds a source file to its package.
func (t *tree) add(name string, text []byte) error {
	dir := path.Dir(name)
	if t.packages[dir] == nil {
		t.packages[dir] = &goPackage{dir: dir}
	}
	p := t.packages[dir]
	if path.Ext(name) == ".s" {
		p.hasAssembly = true
		return nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	if isTest(name) {
		p.testImports = append(p.testImports, t.importedDirs(file)...)
		p.testStrings = append(p.testStrings, stringsOf(file)...)
	} else {
		p.imports = append(p.imports, t.importedDirs(file)...)
		p.embeds = append(p.embeds, embedPatterns(dir, file)...)
	}
	return nil
}

func isTest(name string) bool { return strings.HasSuffix(name, "_test.go") }

// importedDirs returns the directories of a file's imports from this repository, whether or not they still exist.
func (t *tree) importedDirs(file *ast.File) (dirs []string) {
	for _, spec := range file.Imports {
		imported, _ := stringValue(spec.Path)
		for module, dir := range t.modules {
			if rest, ok := strings.CutPrefix(imported+"/", module+"/"); ok {
				dirs = append(dirs, path.Join(dir, rest))
			}
		}
	}
	slices.Sort(dirs)
	return dirs
}

// embedPatterns returns the patterns of a file's go:embed directives, relative to the root.
func embedPatterns(dir string, file *ast.File) (patterns []string) {
	for _, group := range file.Comments {
		for _, comment := range group.List {
			list, ok := strings.CutPrefix(comment.Text, "//go:embed ")
			if !ok {
				continue
			}
			if strings.ContainsAny(list, "\"`") { // a quoted name may have spaces, so take the whole directory
				list = "."
			}
			for _, pattern := range strings.Fields(list) {
				patterns = append(patterns, path.Join(dir, strings.TrimPrefix(pattern, "all:")))
			}
		}
	}
	return patterns
}

// stringsOf returns the string literals of a file, and the paths that it joins from literals, as in Join("..", "..").
func stringsOf(file *ast.File) (found []string) {
	ast.Inspect(file, func(n ast.Node) bool {
		if text, ok := stringValue(n); ok {
			found = append(found, text)
		}
		if call, ok := n.(*ast.CallExpr); ok {
			found = append(found, joinedPath(call))
		}
		return true
	})
	// A text of several lines is no file name. The names "" and "." would stand for the package's own directory.
	return slices.DeleteFunc(found, func(text string) bool {
		return strings.Contains(text, "\n") || path.Clean(text) == "."
	})
}

// joinedPath joins the first run of literal arguments in a call of Join. It is empty for other calls.
func joinedPath(call *ast.CallExpr) (joined string) {
	if function, ok := call.Fun.(*ast.SelectorExpr); !ok || function.Sel.Name != "Join" {
		return ""
	}
	for _, argument := range call.Args {
		text, isLiteral := stringValue(argument)
		if !isLiteral && joined != "" {
			break
		}
		joined = path.Join(joined, text)
	}
	return joined
}

func stringValue(n ast.Node) (text string, ok bool) {
	literal, ok := n.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}
