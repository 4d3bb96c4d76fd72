package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/google/go-cmp/cmp"
)

func TestFittedTable(t *testing.T) {
	for text, want := range map[string]string{
		"Segments\n\ttype\trows\tmean_prediction\tmean_label\tmse\n\thouse\t12\t0.5\t0.25\t4.319e+10\n": `Segments
  type   rows  mean_prediction
  house  12    0.5

  type   mean_label  mse
  house  0.25        43190000000
`,
		"Muse\t21%\tRadiohead, Coldplay, The Killers, Placebo\n": `Muse  21%  Radiohead, Coldplay, The
           Killers, Placebo
`,
		"  +1.5\tThe_name_of_the_manufacturer_or_its_agent=Acme\n": "  +1.5  The_name_of_the_…_its_agent=Acme\n",
	} {
		var out strings.Builder
		table := &fittedTable{out: &out, columns: 40}
		table.WriteString(text)
		table.Flush()
		if diff := cmp.Diff(want, out.String()); diff != "" {
			t.Error(diff)
		}
	}
}

// onTerminal runs a command whose standard output is a terminal of 80 columns, and checks that no line is wider.
func (p *place) onTerminal(line string) string {
	p.t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		p.t.Skip(err)
	}
	defer screen.Close()
	var locked, number uint32
	size := [4]uint16{24, 80}
	for request, argument := range map[uintptr]unsafe.Pointer{syscall.TIOCSPTLCK: unsafe.Pointer(&locked),
		syscall.TIOCGPTN: unsafe.Pointer(&number), syscall.TIOCSWINSZ: unsafe.Pointer(&size)} {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, screen.Fd(), request, uintptr(argument)); errno != 0 {
			p.t.Fatal(errno)
		}
	}
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		p.t.Skip(err)
	}
	c := parley(p.t, strings.Fields(line)...)
	c.Dir, c.Stdout = p.dir, terminal
	err = c.Start()
	terminal.Close()
	shown, _ := io.ReadAll(screen) // which ends with an error when the command has ended
	if err != nil || c.Wait() != nil {
		p.t.Fatalf("%s has failed: %v", line, err)
	}
	for shownLine := range strings.Lines(string(shown)) {
		if textWidth(strings.TrimSpace(shownLine)) > 80 {
			p.t.Errorf("%s: the terminal breaks %q", line, shownLine)
		}
	}
	return strings.ReplaceAll(string(shown), "\r\n", "\n")
}

func TestTablesAreEscapedOnTerminal(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	const name = "\x1b[2J\u009bforged"
	p.write("log.csv", "user,item\na,x\nb,"+name+"\nb,x\n")
	p.write("job.yaml", "{data: {train: log.csv, user: user, item: item}, model: {kind: als, rank: 1, l2: 1, alpha: 1}, output: out}")
	p.ok("train", "job.yaml")
	for _, line := range []string{"recommend out", "recommend out --json"} {
		checkEscaped(t, line, p.onTerminal(line))
	}
	if got := p.ok("recommend", "out"); !strings.Contains(got, name) {
		t.Errorf("a pipe must get the ids as they are, but got %q", got)
	}
}
