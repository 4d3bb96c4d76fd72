package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"parley/cmd/parley/manpage"
)

// roffMarkup matches the requests and font changes of a man page. A line of text that began with a period would be lost,
// since a formatter takes it for a request too.
var roffMarkup = regexp.MustCompile(`(?m)^[.'].*$|\\f[BIPR]|\\&`)

// TestManPages: every command has a page, and Markdown has changed no word of its help.
func TestManPages(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := manpage.Write(rootCommand(), dir); err != nil {
		t.Fatal(err)
	}
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	commands := userCommands(rootCommand())
	for _, c := range commands {
		page := readFile(t, filepath.Join(dir, strings.ReplaceAll(c.CommandPath(), " ", "-")+".1"))
		page = words(strings.ReplaceAll(roffMarkup.ReplaceAllString(page, ""), `\\`, `\`))
		texts := []string{c.Short, c.UseLine(), c.Long, c.Example}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if _, usage := pflag.UnquoteUsage(f); !f.Hidden {
				texts = append(texts, "--"+f.Name, usage)
			}
		})
		for _, text := range texts {
			if !strings.Contains(page, words(text)) {
				t.Errorf("the page of %s lacks %q:\n%s", c.CommandPath(), words(text), page)
			}
		}
	}
	if pages, _ := os.ReadDir(dir); len(pages) != len(commands) {
		t.Errorf("%d pages for %d visible commands", len(pages), len(commands))
	}
}
