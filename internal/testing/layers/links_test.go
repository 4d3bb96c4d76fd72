package layers

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

// TestLinks checks the relative links of all Markdown files, and the pages of the manual that
// messages, comments and scripts name.
func TestLinks(t *testing.T) {
	broken, checked := brokenLinks(t, os.DirFS("../../.."))
	for _, link := range broken {
		t.Error(link)
	}
	if checked < 1000 {
		t.Errorf("found only %d links", checked)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	files := fstest.MapFS{
		"docs/README.md": {Data: []byte("# The `run.stop` key\n## Twice\n## Twice\n```\n# Code\n[a](code)\n```\n")},
		"README.md": {Data: []byte("[a](docs#the-runstop-key) [b](docs/README.md#twice-1) [c](https://a.example/)\n" +
			"`x[0](y)` [on two\nlines](gone.md) [`d`](docs#code) [e](#twice)\n")},
		"main.go": {Data: []byte(`fail("see docs/gone.md, docs/README.md#twice or https://a.example/docs/x.md")`)},
	}
	want := []string{
		"README.md: there is no gone.md",
		"README.md: docs/README.md has no heading #code",
		"README.md: README.md has no heading #twice",
		"main.go: there is no docs/gone.md",
	}
	got, _ := brokenLinks(t, files)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

var (
	fencedCode   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCode   = regexp.MustCompile("`[^`]*`")
	relativeLink = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	manualPage   = regexp.MustCompile(`(?:^|[^\w/]|\./)(docs/[\w/-]+\.md(?:#[\w-]+)?)`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// linkSources are the extensions of the files that may name a page. The empty one is that of Dockerfiles.
var linkSources = []string{"", ".go", ".html", ".js", ".json", ".md", ".proto", ".py", ".sh", ".toml", ".yaml", ".yml"}

// brokenLinks describes each link that leads nowhere, and counts all links.
func brokenLinks(t *testing.T, files fs.FS) (broken []string, checked int) {
	anchors := map[string][]string{}
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && isOutput(entry.Name()) {
			return fs.SkipDir
		}
		isSource := entry.Type().IsRegular() && slices.Contains(linkSources, path.Ext(name))
		if !isSource || name == "internal/testing/layers/links_test.go" {
			return nil
		}
		text, err := fs.ReadFile(files, name)
		for _, target := range linkTargets(name, string(text)) {
			checked++
			if err := resolveLink(files, target, anchors); err != nil {
				broken = append(broken, fmt.Sprintf("%s: %v", name, err))
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return broken, checked
}

// isOutput reports whether programs have written a directory. Those of testdata include earlier
// releases, which name the pages of their own manuals.
func isOutput(directory string) bool {
	hidden := directory != "." && strings.HasPrefix(directory, ".")
	return hidden || slices.Contains([]string{"bin", "dist", "runs", "testdata", "venv"}, directory)
}

// linkTargets returns what a file links to, as paths from the root that may end in an anchor.
func linkTargets(name, text string) (targets []string) {
	if strings.ContainsRune(text, 0) { // an executable
		return nil
	}
	for line := range strings.Lines(text) {
		if !strings.Contains(line, "docs/") { // far faster than the pattern
			continue
		}
		for _, match := range manualPage.FindAllStringSubmatch(line, -1) {
			targets = append(targets, match[1])
		}
	}
	if path.Ext(name) == ".md" {
		prose := inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "")
		for _, match := range relativeLink.FindAllStringSubmatch(prose, -1) {
			file, anchor, _ := strings.Cut(match[1], "#")
			if file == "" {
				file = path.Base(name)
			}
			targets = append(targets, path.Join(path.Dir(name), file)+"#"+anchor)
		}
	}
	return targets
}

// resolveLink checks that a target exists. It caches the anchors of each page that it reads.
func resolveLink(files fs.FS, target string, anchors map[string][]string) error {
	file, anchor, _ := strings.Cut(target, "#")
	info, err := fs.Stat(files, file)
	if err != nil {
		return fmt.Errorf("there is no %s", file)
	}
	if anchor == "" {
		return nil
	}
	if info.IsDir() {
		file = path.Join(file, "README.md")
	}
	if anchors[file] == nil {
		text, err := fs.ReadFile(files, file)
		if err != nil {
			return err
		}
		anchors[file] = headingAnchors(string(text))
	}
	if !slices.Contains(anchors[file], anchor) {
		return fmt.Errorf("%s has no heading #%s", file, anchor)
	}
	return nil
}

// headingAnchors returns the anchors that GitHub gives the headings of a page.
func headingAnchors(text string) (anchors []string) {
	for line := range strings.Lines(fencedCode.ReplaceAllString(text, "")) {
		if !strings.HasPrefix(line, "#") {
			continue
		}
		title := strings.ToLower(strings.Trim(line, "# \n"))
		base := strings.ReplaceAll(notInAnchor.ReplaceAllString(title, ""), " ", "-")
		anchor := base
		for n := 1; slices.Contains(anchors, anchor); n++ {
			anchor = fmt.Sprintf("%s-%d", base, n)
		}
		anchors = append(anchors, anchor)
	}
	return anchors
}
