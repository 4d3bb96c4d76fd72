package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// manCommand is a hidden command for building packages.
func manCommand() *cobra.Command {
	c := &cobra.Command{
		Use:    "man DIR",
		Short:  "Write the man pages of all commands to a directory",
		Hidden: true,
		Args:   exactArgs("DIR"),
	}
	c.RunE = func(_ *cobra.Command, args []string) error {
		root := rootCommand()
		root.InitDefaultHelpCmd()
		for _, page := range userCommands(root) {
			if err := os.WriteFile(filepath.Join(args[0], manName(page)+".1"), []byte(manPage(page)), 0o644); err != nil {
				return err
			}
		}
		return nil
	}
	return c
}

// manPage returns the help of a command in roff. Cobra's package doc would do that, but it links a Markdown converter
// whose initialization slows the start of every command.
func manPage(c *cobra.Command) string {
	text, codes := splitHelp(c)
	page := fmt.Sprintf(".nh\n.TH \"%s\" \"1\" \"\" \"Parley %s\" \"Parley\"\n", roff(strings.ToUpper(manName(c))), roff(version))
	page += fmt.Sprintf(".SH NAME\n%s\n", roff(manName(c)+" - "+c.Short))
	c.InitDefaultHelpFlag()
	page += fmt.Sprintf(".SH SYNOPSIS\n\\fB%s\\fP\n.SH DESCRIPTION\n%s", roff(c.UseLine()), roffText(cmp.Or(text, c.Short)))
	if len(codes) > 0 {
		page += ".SH EXIT STATUS\n"
	}
	for _, code := range codes {
		page += fmt.Sprintf(".TP\n\\fB%s\\fP\n%s\n", code.number, roff(code.meaning))
	}
	page += ".SH OPTIONS\n"
	for _, flags := range []*pflag.FlagSet{c.NonInheritedFlags(), c.InheritedFlags()} {
		flags.VisitAll(func(f *pflag.Flag) { page += roffFlag(f) })
	}
	if c.Example != "" {
		page += fmt.Sprintf(".SH EXAMPLE\n.EX\n%s\n.EE\n", roff(c.Example))
	}
	var related []string
	for _, other := range append([]*cobra.Command{c.Parent()}, c.Commands()...) {
		if other != nil && !other.Hidden {
			related = append(related, `\fB`+roff(manName(other))+`(1)\fP`)
		}
	}
	return page + ".SH SEE ALSO\n" + strings.Join(related, ", ") + "\n"
}

// roff escapes text. Some formatters print an unescaped - as a typographic hyphen, and flags could then not be pasted.
// A period or an apostrophe at the beginning of a line would be a request.
func roff(text string) string {
	return strings.NewReplacer(`\`, `\e`, "-", `\-`, "\n.", "\n\\&.", "\n'", "\n\\&'").Replace("\n" + text)[1:]
}

// roffText converts paragraphs, and turns their indented lines into examples.
func roffText(text string) string {
	var b strings.Builder
	inCode := false
	for line := range strings.SplitSeq(text+"\n", "\n") {
		code, indented := strings.CutPrefix(line, "  ")
		if indented && !inCode {
			b.WriteString(".EX\n")
		} else if inCode && !indented {
			b.WriteString(".EE\n")
		}
		inCode = indented
		if line == "" {
			b.WriteString(".PP\n")
		} else {
			b.WriteString(roff(code) + "\n")
		}
	}
	return strings.TrimSuffix(b.String(), ".PP\n")
}

// roffFlag describes a flag with its default.
func roffFlag(f *pflag.Flag) string {
	if f.Hidden || f.Deprecated != "" {
		return ""
	}
	name, value := `\fB`+roff("--"+f.Name)+`\fP`, f.DefValue
	if f.Shorthand != "" {
		name = `\fB` + roff("-"+f.Shorthand) + `\fP, ` + name
	}
	if f.Value.Type() == "string" {
		value = strconv.Quote(value)
	}
	value = "=" + roff(value)
	if f.NoOptDefVal != "" {
		value = "[" + value + "]"
	}
	_, usage := pflag.UnquoteUsage(f)
	return ".TP\n" + name + value + "\n" + roff(usage) + "\n"
}

// userCommands returns a command and its descendants, except the hidden ones.
func userCommands(c *cobra.Command) (all []*cobra.Command) {
	if c.Hidden {
		return nil
	}
	all = append(all, c)
	for _, below := range c.Commands() {
		all = append(all, userCommands(below)...)
	}
	return all
}

// manName is the name of a command's page: that of parley job show is parley-job-show.
func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

// exitMeaning is one exit code in the help of a command.
type exitMeaning struct{ number, meaning string }

var exitCodes = regexp.MustCompile(`(?s)\n\nExit codes: (.*)\.$`)

// splitHelp separates the list of exit codes from the rest of a command's help.
func splitHelp(c *cobra.Command) (text string, codes []exitMeaning) {
	text = c.Long
	if found := exitCodes.FindStringSubmatchIndex(text); found != nil {
		for part := range strings.SplitSeq(strings.ReplaceAll(text[found[2]:found[3]], "\n", " "), "; ") {
			number, meaning, _ := strings.Cut(part, " ")
			codes = append(codes, exitMeaning{number, meaning})
		}
		text = text[:found[0]]
	}
	return text, codes
}
