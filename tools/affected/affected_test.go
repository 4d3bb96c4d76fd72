package main

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// sampleFiles is a small repository. The imports of its code are high -> middle -> low, and cmd/parley -> high.
var sampleFiles = map[string]string{
	"go.mod":                   "module m\n",
	".gitignore":               "/bin/\n",
	"text/page.md":             "",
	"text/other.md":            "",
	"low/low.go":               "package low\n\n//go:embed web\nvar web string\n",
	"low/low_test.go":          "package low\n",
	"low/web/page.html":        "",
	"low/testdata/rows.csv":    "some rows\n",
	"middle/middle_windows.go": `package middle; import _ "m/low"`,
	"high/high.go":             `package high; import _ "m/middle"`,
	"cmd/parley/main.go":       `package main; import _ "m/high"`,
	"tester/tester.go":         "package tester\n",
	"tester/tester_test.go":    `package tester_test; import _ "m/middle"`,
	"above/above.go":           `package above; import _ "m/tester"`,
	"x/reader/a_test.go":       `package reader; var _, _ = "../../low/testdata/", filepath.Join("..", "..", "text", "p*.md")`,
	"kernels/kernels.go":       "package kernels\n",
	"kernels/kernels.s":        "",
	"nested/go.mod":            "module elsewhere\n",
	"nested/inner/inner.go":    `package inner; import _ "m/middle"`,
}

// sample is a git repository with sampleFiles on its branch main.
type sample struct {
	repository
	t *testing.T
}

func newSample(t *testing.T) sample {
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	for _, name := range []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"} { // which a hook of git has set
		t.Setenv(name, "")
		os.Unsetenv(name)
	}
	s := sample{repository{t.TempDir()}, t}
	for name, text := range sampleFiles {
		s.write(name, text)
	}
	s.do("init", "--initial-branch=main")
	s.commit()
	return s
}

func (s sample) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s sample) do(args ...string) {
	s.t.Helper()
	_, err := s.git(args...)
	s.check(err)
}

func (s sample) write(name, text string) {
	s.t.Helper()
	name = filepath.Join(s.root, name)
	s.check(os.MkdirAll(filepath.Dir(name), 0o755))
	s.check(os.WriteFile(name, []byte(text), 0o644))
}

func (s sample) edit(name string) { s.write(name, sampleFiles[name]+"\n") }

func (s sample) commit() {
	s.do("add", "--all")
	s.do("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message=change")
}

// expect checks the targets for a revision, and that each has a reason.
func (s sample) expect(revision, want string) {
	s.t.Helper()
	var out strings.Builder
	s.check(run(&out, filepath.Join(s.root, "text"), revision))
	var got []string
	for line := range strings.Lines(out.String()) {
		target, reason, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if reason == "" {
			s.t.Errorf("%s has no reason", target)
		}
		got = append(got, target)
	}
	if strings.Join(got, " ") != want {
		s.t.Errorf("want the targets %q, got\n%s", want, &out)
	}
}

func TestChanges(t *testing.T) {
	// Only the tests of tester use middle, so above is not among these.
	const usersOfMiddle = "./cmd/parley ./high ./middle ./nested/inner ./tester python-tests"
	usersOfLow := strings.Replace(usersOfMiddle, "./middle", "./low ./middle", 1)
	for name, c := range map[string]struct {
		change func(sample)
		want   string
	}{
		"nothing":            {func(sample) {}, ""},
		"ignored file":       {func(s sample) { s.write("bin/x.go", "package x") }, ""},
		"code":               {func(s sample) { s.edit("low/low.go") }, usersOfLow},
		"embedded file":      {func(s sample) { s.edit("low/web/page.html") }, usersOfLow},
		"test":               {func(s sample) { s.edit("low/low_test.go") }, "./low"},
		"shared test data":   {func(s sample) { s.edit("low/testdata/rows.csv") }, "./low ./x/reader"},
		"page that is read":  {func(s sample) { s.edit("text/page.md") }, "./x/reader"},
		"page that is not":   {func(s sample) { s.edit("text/other.md") }, ""},
		"dependencies":       {func(s sample) { s.edit("go.mod") }, everything},
		"nested module":      {func(s sample) { s.edit("nested/go.mod") }, "./nested/inner"},
		"assembly":           {func(s sample) { s.edit("kernels/kernels.s") }, "./kernels generated-code"},
		"untracked script":   {func(s sample) { s.write("text/é x.py", "") }, "python-lint"},
		"untracked package":  {func(s sample) { s.write("fresh/fresh.go", "package fresh") }, "./fresh"},
		"staged rename":      {func(s sample) { s.do("mv", "low/testdata/rows.csv", "above") }, "./above ./low ./x/reader"},
		"unstaged deletion":  {func(s sample) { s.check(os.Remove(s.root + "/low/low.go")) }, usersOfLow},
		"deletion of middle": {func(s sample) { s.do("rm", "-r", "middle") }, strings.Replace(usersOfMiddle, "./middle ", "", 1)},
		"staged, then undone on the disk": {func(s sample) {
			s.edit("above/above.go")
			s.do("add", "above")
			s.write("above/above.go", sampleFiles["above/above.go"])
		}, "./above"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSample(t)
			c.change(s)
			s.expect("", c.want)
		})
	}
}

func TestRevisions(t *testing.T) {
	s := newSample(t)
	s.do("update-ref", "refs/remotes/origin/main", "HEAD")
	s.do("branch", "topic")
	s.edit("above/above.go")
	s.commit()
	s.expect("", "./above") // which is not pushed yet
	s.expect("HEAD", "")

	s.do("switch", "topic")
	s.edit("low/low_test.go")
	s.commit()
	s.expect("main", "./low") // what main has gained since is not part of the change

	if err := run(new(strings.Builder), s.root, "nowhere"); err == nil || !strings.Contains(err.Error(), `"nowhere"`) {
		t.Errorf("an unknown revision has the error %v", err)
	}
}

// TestThisRepository checks the rules against the real source.
func TestThisRepository(t *testing.T) {
	repo, err := openRepository(".")
	if err != nil {
		t.Skipf("the source is not in a git repository: %v", err)
	}
	files, err := repo.files()
	if err != nil {
		t.Fatal(err)
	}
	tree, err := readTree(os.DirFS(repo.root), files)
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range slices.Concat(slices.Collect(maps.Keys(knownReaders)), pythonTests.imports, neonKernels.imports) {
		if tree.packages[dir] == nil {
			t.Errorf("rules.go names %s, which is no package", dir)
		}
	}
	fromRoot := regexp.MustCompile(`(?:rootpath|parents\[2\]) / "([^"]+)"`)
	for _, file := range withExtension(files, ".py") {
		if !matches(file, "python/tests") {
			continue
		}
		text, _ := os.ReadFile(filepath.Join(repo.root, file)) // it may have been deleted
		for _, found := range fromRoot.FindAllStringSubmatch(string(text), -1) {
			if firstMatch(found[1:], pythonTests.reads) == "" {
				t.Errorf("%s reads %s: add that to pythonTests in rules.go", file, found[1])
			}
		}
	}
	for _, c := range []struct{ file, selects, spares string }{
		{"CHANGELOG.md", "./internal/testing/layers", "./test/process python-tests"},
		{"README.md", "./test/process ./cmd/parley", "./ps"},
		{"docs/reference/job.md", "./internal/job ./cmd/parley", "./internal/plan ./test/process"},
		{"docs/guides/tutorial.md", "./test/process", "./node"},
		{"deploy/grafana/parley.json", "./serve ./node/httpapi", "./test/process"},
		{"examples/churn/customers.csv", ". ./test/process", "./ps"},
		{"method/softmax/testdata/digits.svm.gz", "./node ./test/process", "python-tests"},
		{"model/testdata/homes/model.json", "./serve ./examples/go ./node/httpapi/browsertest", "./ps"},
		{"internal/net/protocol/protocol.go", "./deploy/kubernetes/test ./tools/cabundle", "./ps"},
		{"node/httpapi/web/index.html", "./node/httpapi/browsertest ./internal/storage/source/s3test python-tests", "./ps"},
		{"ps/range_test.go", "./ps ./internal/testing/samebits", "./node ./test/process python-tests"},
		{"internal/linalg/dot.go", "./test/sim ./test/process neon-kernels generated-code", "python-lint"},
	} {
		reasons := tree.affectedBy([]string{c.file})
		for _, target := range strings.Fields(c.selects) {
			if reasons[target] == "" {
				t.Errorf("%s does not select %s", c.file, target)
			}
		}
		for _, target := range strings.Fields(c.spares) {
			if reasons[target] != "" {
				t.Errorf("%s selects %s: %s", c.file, target, reasons[target])
			}
		}
	}
}
