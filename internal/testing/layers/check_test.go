package layers

import (
	"fmt"
	"slices"
	"strings"
)

// maxMethods bounds the methods that a type declares.
const maxMethods = 70

// check returns what is wrong with the packages, a message each, in order. A
// message says where the fault is, what is wrong and what to do.
func check(packages []*pkg) []string {
	var faults []string
	used := map[string]bool{}
	for _, p := range packages {
		if rowOf(p.path) < 0 {
			faults = append(faults, fmt.Sprintf("package %s has no place: add it to the order in internal/testing/layers/table_test.go, as low as its imports allow", p.path))
			continue
		}
		for path, where := range p.imports {
			if fault := checkImport(p.path, path); fault != "" {
				faults = append(faults, fmt.Sprintf("%s: %s", where, fault))
			}
		}
		for path, where := range p.testImports {
			if fault := checkModule(p.path, path, true); fault != "" {
				faults = append(faults, fmt.Sprintf("%s: %s", where, fault))
			}
		}
		for name, n := range p.methods {
			if n > maxMethods {
				faults = append(faults, fmt.Sprintf("%s.%s has %d methods, more than %d: give a part of its state a type of its own", p.path, name, n, maxMethods))
			}
		}
		faults = append(faults, checkUses(p, used)...)
	}
	faults = append(faults, checkExcepted(packages, used)...)
	slices.Sort(faults)
	return faults
}

// checkImport returns what is wrong with pkg importing path, or "".
func checkImport(pkg, path string) string {
	own, isOwn := strings.CutPrefix(path, module+"/")
	if isOwn {
		if fault := checkFloors(pkg, own); fault != "" {
			return fault
		}
	}
	for _, b := range bans {
		if b.banned(pkg) && within(own, b.imports) && own != pkg {
			return fmt.Sprintf("%s imports %s: %s", pkg, own, b.reason)
		}
	}
	if !isOwn {
		return checkModule(pkg, path, false)
	}
	switch to := rowOf(own); {
	case to < 0:
		return fmt.Sprintf("%s imports %s, which is not in the order of internal/testing/layers/table_test.go", pkg, own)
	case to >= rowOf(pkg):
		return fmt.Sprintf("%s imports %s, which is in no earlier row of the order in internal/testing/layers/table_test.go: declare the interface that %s needs in %s and let node wire it, or move what both need further down",
			pkg, own, pkg, pkg)
	}
	return ""
}

// checkFloors returns what is wrong with pkg importing own, as far as their top-level
// folders say, or "".
func checkFloors(pkg, own string) string {
	from, to := floorOf(pkg), floorOf(own)
	switch {
	case to > from:
		return fmt.Sprintf("%s imports %s, but no import between top-level folders runs upwards (%s): declare the interface that %s needs in %s and let node wire it, or move what both need down",
			pkg, own, stairs(), pkg, pkg)
	case to == from && folderOf(pkg) != folderOf(own):
		return fmt.Sprintf("%s imports %s, but %s do not know each other: declare the interface that %s needs in %s and let node wire it, or move what both need to internal",
			pkg, own, strings.Join(floors[from], ", "), pkg, pkg)
	}
	return ""
}

// stairs lists the floors from the top to the ground.
func stairs() string {
	var names []string
	for _, f := range slices.Backward(floors) {
		names = append(names, strings.Join(f, ", "))
	}
	return strings.Join(names, " → ")
}

// folderOf returns the top-level folder of a package. The test model is a user's program that only tests import, so it
// stands with them. The messages use the shared types of internal, whose transport in turn uses the messages.
func folderOf(pkg string) string {
	if within(pkg, "internal/testing/testmodel") {
		return "test"
	}
	if within(pkg, "proto") {
		return "internal"
	}
	folder, _, _ := strings.Cut(pkg, "/")
	return folder
}

// floorOf returns the floor of a package, and of a folder that is on none the one above all.
func floorOf(pkg string) int {
	if i := slices.IndexFunc(floors, func(f []string) bool { return slices.Contains(f, folderOf(pkg)) }); i >= 0 {
		return i
	}
	return len(floors)
}

// rowOf returns the row of a package in the order, -1 if it has none.
func rowOf(pkg string) int {
	return slices.IndexFunc(order, func(row []string) bool { return slices.Contains(row, pkg) })
}

// checkTable reports names in the table that no package has.
func checkTable(packages []*pkg) []string {
	names := slices.Concat(slices.Concat(floors...), mentioned)
	for _, b := range bans {
		if floorOf(b.imports) < len(floors) {
			names = append(names, b.imports)
		}
	}
	for key := range excepted {
		path, _, _ := strings.Cut(key, " ")
		names = append(names, path)
	}
	var faults []string
	missing := func(name string, is func(pkg, name string) bool) {
		if !slices.ContainsFunc(packages, func(p *pkg) bool { return is(p.path, name) }) {
			faults = append(faults, fmt.Sprintf("internal/testing/layers/table_test.go names %s, but there is no such package: remove the entry", name))
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		missing(name, within)
	}
	for _, name := range slices.Concat(order...) {
		missing(name, func(pkg, name string) bool { return pkg == name })
	}
	return faults
}

// checkModule returns what is wrong with pkg importing the third-party path, or
// "" for one that it may import and for the standard library.
func checkModule(pkg, path string, test bool) string {
	first, _, _ := strings.Cut(path, "/")
	if !strings.Contains(first, ".") || within(path, module) {
		return ""
	}
	for _, d := range dependencies {
		if !within(path, d.path) {
			continue
		}
		if d.users(pkg) || test {
			return ""
		}
		return fmt.Sprintf("%s may not import %s (%s): see the dependencies in internal/testing/layers/table_test.go for who may", pkg, path, d.reason)
	}
	for _, d := range testDependencies {
		if within(path, d) && test {
			return ""
		}
		if within(path, d) {
			return fmt.Sprintf("%s imports %s, which is for tests alone", pkg, path)
		}
	}
	return fmt.Sprintf("%s imports %s, a new dependency: add a line to docs/adr/0001-dependencies.md and one to the dependencies in internal/testing/layers/table_test.go, or do without", pkg, path)
}

// checkUses reports forbidden names that p mentions and notes in used which
// exceptions were needed.
func checkUses(p *pkg, used map[string]bool) []string {
	var faults []string
	for _, u := range p.uses {
		for _, f := range forbiddenUses {
			if u.importPath != f.importPath || !f.banned(p.path) {
				continue
			}
			key := fmt.Sprintf("%s %s.%s", p.path, u.importPath, u.name)
			switch {
			case u.name == ".":
				faults = append(faults, fmt.Sprintf("%s: a dot import of %s hides what is used of it", u.where, u.importPath))
			case !slices.Contains(f.names, u.name):
			case excepted[key] != "":
				used[key] = true
			default:
				faults = append(faults, fmt.Sprintf("%s: %s uses %s.%s: %s", u.where, p.path, u.importPath, u.name, f.reason))
			}
		}
	}
	return faults
}

// checkExcepted reports exceptions of the given packages that nothing needs.
func checkExcepted(packages []*pkg, used map[string]bool) []string {
	var faults []string
	for key := range excepted {
		path, _, _ := strings.Cut(key, " ")
		known := slices.ContainsFunc(packages, func(p *pkg) bool { return p.path == path })
		if known && !used[key] {
			faults = append(faults, fmt.Sprintf("the exception %q is not needed any more: remove it from internal/testing/layers/table_test.go", key))
		}
	}
	return faults
}

// within reports whether path is prefix or lies below it.
func within(path, prefix string) bool {
	return path == prefix || strings.HasPrefix(path, prefix+"/")
}
