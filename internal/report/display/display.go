// Package display prints untrusted text, from users or data, so that it cannot control a terminal or
// forge a line of output. Its print functions are those of fmt, except that they escape their
// operands. Only the format string, and operands of type Raw, can contain line breaks or tabs.
//
// Plural and Abbreviate word the counts and lists in messages.
//
// The commands print through these functions and never through fmt, which a test in internal/testing/layers
// checks. All functions are safe for concurrent use.
package display

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/internal/linalg/buffer"
)

// isControl reports whether a character moves the cursor, begins an escape sequence, breaks the
// line or reorders it. Joiners and no-break spaces are ordinary text.
func isControl(r rune) bool {
	return unicode.IsControl(r) || r >= '\u2028' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069'
}

// Escape writes control characters, and bytes that are not UTF-8, as in a Go string: \n, \x1b,
// \u202e. All other text stays as it is, backslashes too, so escaping twice changes nothing more.
func Escape(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, isControl) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, n := utf8.DecodeRuneInString(text)
		char := text[:n]
		if isControl(r) || r == utf8.RuneError && n == 1 {
			char = strings.Trim(strconv.QuoteToASCII(char), `"`)
		}
		b.WriteString(char)
		text = text[n:]
	}
	return b.String()
}

// Raw is an operand that is printed without escaping. Whoever creates one must have escaped any untrusted text in it.
type Raw string

// Join makes one message of several lines, and escapes each.
func Join(lines []string) string {
	return strings.Join(buffer.Map(lines, Escape), "\n")
}

// Block is for a message that may have several lines, such as an error. It escapes each line, and
// indents those after the first, so that they are seen to belong to it.
func Block(message string) Raw {
	lines := strings.Split(message, "\n")
	for i := 1; i < len(lines); i++ {
		if !strings.HasPrefix(lines[i], "  ") {
			lines[i] = "  " + lines[i]
		}
	}
	return Raw(Join(lines))
}

// JSON escapes the control characters that JSON allows within strings, such as U+009B, which some
// terminals take for the beginning of an escape sequence. The value of the text stays the same.
func JSON(text []byte) Raw {
	var b strings.Builder
	b.Grow(len(text))
	for _, r := range string(text) {
		if r >= ' ' && isControl(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return Raw(b.String())
}

// escapedOperand formats a value as fmt does, and escapes the result.
type escapedOperand struct{ value any }

func (o escapedOperand) Format(f fmt.State, verb rune) {
	io.WriteString(f, Escape(fmt.Sprintf(fmt.FormatString(f, verb), o.value)))
}

func escapeAll(values []any) []any {
	escaped := make([]any, len(values))
	for i, v := range values {
		switch v := v.(type) {
		case Raw, int: // an int may be the width of another operand
			escaped[i] = v
		default:
			escaped[i] = escapedOperand{v}
		}
	}
	return escaped
}

// Printable quotes a string from the data if it has unprintable characters.
func Printable(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}

// Fprintf is fmt.Fprintf with escaped operands.
func Fprintf(w io.Writer, format string, values ...any) (int, error) {
	if false {
		_ = fmt.Sprintf(format, values...) // makes go vet check the callers' formats
	}
	return fmt.Fprintf(w, format, escapeAll(values)...)
}

// Fprintln is fmt.Fprintln with escaped operands.
func Fprintln(w io.Writer, values ...any) (int, error) { return fmt.Fprintln(w, escapeAll(values)...) }

// Printf is Fprintf to standard output.
func Printf(format string, values ...any) (int, error) { return Fprintf(os.Stdout, format, values...) }

// Println is Fprintln to standard output.
func Println(values ...any) (int, error) { return Fprintln(os.Stdout, values...) }

// Writer escapes a stream, such as a table or an exported model, on its way to a terminal. Line breaks and tabs stay.
// It is not safe for concurrent use.
type Writer struct {
	To   io.Writer
	JSON bool // the stream is JSON, and must remain so

	partial []byte // the beginning of a character that the next Write ends
}

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	text := append(w.partial, p...)
	end := len(text)
	for i := max(0, end-utf8.UTFMax+1); i < end; i++ {
		if !utf8.FullRune(text[i:]) {
			end = i
		}
	}
	w.partial = text[end:]
	var escaped strings.Builder
	for line := range strings.Lines(string(text[:end])) {
		if w.JSON {
			escaped.WriteString(string(JSON([]byte(line))))
			continue
		}
		for cell := range strings.SplitAfterSeq(line, "\t") {
			content := strings.TrimRight(cell, "\t\n")
			escaped.WriteString(Escape(content) + cell[len(content):])
		}
	}
	if _, err := io.WriteString(w.To, escaped.String()); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Plural returns a number with its noun, whose plural must end in s: "1 row" or "3 rows".
func Plural[T int | int64](n T, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Abbreviate joins the first names of a list for a message, and counts the others: "a, b and 3 more".
func Abbreviate(names []string, shown int) string {
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}

// Shorten cuts a text to a number of characters, of which the last is then an ellipsis.
func Shorten(text string, most int) string {
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most-1]) + "…"
	}
	return text
}
