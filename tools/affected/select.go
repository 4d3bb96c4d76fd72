package main

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// affectedBy returns the reason for each target that a change of some files can affect.
func (t *tree) affectedBy(changed []string) map[string]string {
	if file := firstMatch(changed, affectEverything); file != "" {
		return map[string]string{everything: file + " has changed"}
	}
	c := change{files: changed, code: t.changedCode(changed)}
	reasons := map[string]string{
		"python-tests":   c.reason(pythonTests),
		"python-lint":    c.reason(pythonLint.reading(withExtension(changed, ".py")...)),
		"generated-code": c.reason(generatedCode.reading(t.kernelDeclarations()...).reading(withExtension(changed, ".s")...)),
		"neon-kernels":   c.reason(neonKernels.with(t.testImportsOf(neonKernels.imports)...)),
	}
	for dir, p := range t.packages {
		reasons[target(dir)] = c.reason(p.testInputs())
	}
	for _, file := range slices.Backward(changed) { // the first file is named
		if dir, ok := t.owner(file); ok {
			reasons[target(dir)] = file + " has changed"
		}
	}
	for dir := range t.packages {
		if reason := c.code[dir]; reason != "" {
			reasons[target(dir)] = reason
		}
	}
	maps.DeleteFunc(reasons, func(_, reason string) bool { return reason == "" })
	return reasons
}

// target returns a directory as the go command takes it.
func target(dir string) string {
	if dir == "." {
		return dir
	}
	return "./" + dir
}

// change is a set of changed files, and what follows from it for compiled code.
type change struct {
	files []string
	code  map[string]string // why the code of a package or of its dependencies has changed, by its directory
}

// reason says why the change affects a check with some inputs. It is empty if it does not.
func (c change) reason(in inputs) string {
	for _, dir := range in.imports {
		if c.code[dir] != "" {
			return "its checks use " + target(dir)
		}
	}
	if file := firstMatch(c.files, in.reads); file != "" {
		return "its checks may read " + file
	}
	return ""
}

// changedCode returns the reason for each package that compiles or links to something else than before. That includes
// deleted packages, whose importers must be checked.
func (t *tree) changedCode(changed []string) map[string]string {
	reasons := map[string]string{}
	for _, file := range slices.Backward(changed) {
		if isCompiled(file) {
			reasons[path.Dir(file)] = file + " has changed"
		}
	}
	dirs := slices.Sorted(maps.Keys(t.packages))
	for _, dir := range dirs {
		if file := firstMatch(changed, slices.Concat(t.packages[dir].embeds, moduleFilesAbove(dir))); file != "" {
			reasons[dir] = file + " has changed"
		}
	}
	importers := map[string][]string{}
	for _, dir := range dirs {
		for _, imported := range t.packages[dir].imports {
			importers[imported] = append(importers[imported], dir)
		}
	}
	// The search is breadth first, so that following the reasons leads to a changed file by the shortest way.
	for queue := slices.Sorted(maps.Keys(reasons)); len(queue) > 0; queue = queue[1:] {
		for _, dir := range importers[queue[0]] {
			if reasons[dir] == "" {
				reasons[dir] = "it imports " + target(queue[0])
				queue = append(queue, dir)
			}
		}
	}
	return reasons
}

// isCompiled reports whether a file is part of the package in its directory, as others import it.
func isCompiled(file string) bool {
	return slices.Contains([]string{".go", ".s", ".h", ".c", ".syso"}, path.Ext(file)) && !isTest(file)
}

// moduleFilesAbove returns the names that go.mod and go.sum would have in a nested module that contains a directory.
func moduleFilesAbove(dir string) (files []string) {
	for ; dir != "."; dir = path.Dir(dir) {
		files = append(files, dir+"/go.mod", dir+"/go.sum")
	}
	return files
}

// owner returns the nearest package that contains a file, since its tests may read it without naming it. The package at
// the root contains the whole repository, but owns only its Go files and its testdata.
func (t *tree) owner(file string) (dir string, ok bool) {
	for dir = path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if t.packages[dir] != nil {
			return dir, true
		}
	}
	return dir, t.packages[dir] != nil && (matches(file, "*.go") || matches(file, "testdata"))
}

// testInputs returns what the tests of a package depend on, besides the package itself.
func (p *goPackage) testInputs() inputs {
	known, isKnown := knownReaders[p.dir]
	in := known.with(p.testImports...)
	for _, text := range p.testStrings {
		name := path.Join(p.dir, text)
		isScript := path.Ext(name) == ".sh" && strings.HasPrefix(name, "scripts/")
		switch {
		case name != "." && !isScript:
			in.reads = append(in.reads, name)
		case !isKnown:
			in.reads = append(in.reads, ".")
		}
		// A single word, such as "model", is hardly ever meant as a directory at the root.
		if fromRoot := path.Join(".", text); isKnown && fromRoot != "." && strings.ContainsAny(fromRoot, "/.") {
			in.reads = append(in.reads, fromRoot)
		}
	}
	return in
}

// testImportsOf returns what the tests of some packages import.
func (t *tree) testImportsOf(dirs []string) (imports []string) {
	for _, dir := range dirs {
		if p := t.packages[dir]; p != nil {
			imports = append(imports, p.testImports...)
		}
	}
	return imports
}

// kernelDeclarations returns patterns for all Go files that may have been generated with assembly.
func (t *tree) kernelDeclarations() (patterns []string) {
	for dir, p := range t.packages {
		if p.hasAssembly {
			patterns = append(patterns, path.Join(dir, "*.go"))
		}
	}
	return patterns
}

// with returns the inputs with further imports.
func (in inputs) with(imports ...string) inputs {
	return inputs{imports: slices.Concat(in.imports, imports), reads: slices.Clone(in.reads)}
}

// reading returns the inputs with further patterns.
func (in inputs) reading(patterns ...string) inputs {
	return inputs{imports: in.imports, reads: slices.Concat(in.reads, patterns)}
}

func withExtension(files []string, extension string) []string {
	return slices.DeleteFunc(slices.Clone(files), func(file string) bool { return path.Ext(file) != extension })
}

// firstMatch returns the first file that one of the patterns matches, or "".
func firstMatch(files, patterns []string) string {
	for _, file := range files {
		if slices.ContainsFunc(patterns, func(pattern string) bool { return matches(file, pattern) }) {
			return file
		}
	}
	return ""
}

// matches reports whether a pattern matches a file, or a directory that contains it.
func matches(file, pattern string) bool {
	if pattern == "." || file == pattern || strings.HasPrefix(file, pattern) && file[len(pattern)] == '/' {
		return true
	}
	if !strings.Contains(pattern, "*") {
		return false
	}
	for name := file; name != "."; name = path.Dir(name) {
		if matched, _ := path.Match(pattern, name); matched { // a malformed pattern matches nothing
			return true
		}
	}
	return false
}
