package modelprocess

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"parley/internal/process/clock"
)

const (
	maxLineBytes = 2000
	tailLines    = 20
	// A process may print burstLines at once, and linesPerSecond in the long run. More would fill the disk with the log.
	burstLines     = 1000
	linesPerSecond = 50
)

// output splits what a process prints into lines. It never makes the process wait: it leaves out the lines that exceed
// the rate, or for which the receiver is too slow.
type output struct {
	lines chan string // has room for a burst, and is closed at the end

	line    []byte // the incomplete one, cut just above maxLineBytes
	last    [tailLines][]byte
	count   int // of all lines; the next one goes to last[count%tailLines]
	omitted int // since the last line that was passed on
	credit  float64
	updated time.Time // when credit was
}

func newOutput() *output {
	return &output{lines: make(chan string, burstLines), credit: burstLines, updated: clock.Monotonic()}
}

// read returns when the pipe is closed or fails.
func (o *output) read(pipe io.Reader) {
	_, _ = io.Copy(o, pipe) // any error means that no more will come
	o.endLine()
}

// Write takes the next bytes. A carriage return also ends a line, since progress bars print no others.
func (o *output) Write(text []byte) (int, error) {
	now := clock.Monotonic()
	o.credit = min(burstLines, o.credit+float64(now.Sub(o.updated).Seconds()*linesPerSecond))
	o.updated = now
	for rest := text; ; {
		end := bytes.IndexAny(rest, "\r\n")
		if end < 0 {
			o.extend(rest)
			return len(text), nil
		}
		o.extend(rest[:end])
		o.endLine()
		rest = rest[end+1:]
	}
}

func (o *output) extend(text []byte) {
	o.line = append(o.line, text[:min(len(text), maxLineBytes+1-len(o.line))]...)
}

func (o *output) endLine() {
	if len(o.line) == 0 {
		return
	}
	if o.credit >= 1 && len(o.lines)+2 <= cap(o.lines) {
		if o.omitted > 0 {
			o.lines <- o.omission()
			o.omitted = 0
		}
		o.lines <- printable(string(o.line), maxLineBytes)
		o.credit--
	} else {
		o.omitted++
	}
	slot := &o.last[o.count%tailLines]
	*slot, o.line = o.line, (*slot)[:0]
	o.count++
}

func (o *output) omission() string {
	return fmt.Sprintf("(%d lines are left out, since the model prints too much)", o.omitted)
}

// forward passes the lines on, until the channel is closed.
func (o *output) forward(print func(string)) {
	for line := range o.lines {
		print(line)
	}
	if o.omitted > 0 {
		print(o.omission())
	}
}

// tail returns the last lines, indented. read must have returned.
func (o *output) tail() string {
	const lineBytes = 300
	var lines []string
	for i := max(0, o.count-tailLines); i < o.count; i++ {
		lines = append(lines, "  "+printable(string(o.last[i%tailLines]), lineBytes))
	}
	return strings.Join(lines, "\n")
}

// printable cuts a text of the model, and replaces what could control a terminal.
func printable(text string, most int) string {
	if len(text) > most {
		text = text[:most] + "..."
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}
