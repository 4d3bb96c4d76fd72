// Package manpage turns the help of commands into man pages, with cobra's package doc. Only the build tool in
// cmd/parley/man.go and tests import it, since the Markdown converter would slow the start of every command.
package manpage

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
)

// Write writes the pages of root and of its visible descendants to dir. Their date is that of SOURCE_DATE_EPOCH, if that is
// set. It converts the help of the commands to Markdown in place, so root is of no use afterwards.
func Write(root *cobra.Command, dir string) error {
	convert(root)
	return doc.GenManTree(root, &doc.GenManHeader{Source: "Parley " + root.Version, Manual: "Parley"}, dir)
}

// convert rewrites the help of a command and its descendants as the Markdown that package doc expects.
func convert(c *cobra.Command) {
	c.DisableAutoGenTag = true
	c.Long = Markdown(c.Long)
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		_, usage := pflag.UnquoteUsage(f)
		f.Usage = escape.Replace(usage)
	})
	for _, below := range c.Commands() {
		convert(below)
	}
}

var (
	escape   = strings.NewReplacer("*", `\*`, "<", `\<`)
	indented = regexp.MustCompile(`(?m)\n*(^  .*\n?)+\n*`)
)

// Markdown converts a help text, in which lines that are indented by two spaces are code.
func Markdown(help string) string {
	var b strings.Builder
	end := 0
	for _, block := range indented.FindAllStringIndex(help, -1) {
		b.WriteString(escape.Replace(help[end:block[0]]))
		end = block[1]
		b.WriteString("\n\n```\n" + Unindent(strings.Trim(help[block[0]:end], "\n")) + "\n```\n\n")
	}
	return b.String() + escape.Replace(help[end:])
}

// Unindent removes two spaces from the beginning of each line.
func Unindent(text string) string {
	return strings.TrimPrefix(strings.ReplaceAll(text, "\n  ", "\n"), "  ")
}
