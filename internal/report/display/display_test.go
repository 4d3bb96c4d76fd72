package display

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"two\nlines\r\t":       `two\nlines\r\t`,
		"\x1b[2J\x7f\x00":      `\x1b[2J\x7f\x00`,
		"\u009b2J \x9b2J":      `\u009b2J \x9b2J`,
		"a\u2028b\u202ec":      `a\u2028b\u202ec`,
		`C:\new "Zürich"`:      `C:\new "Zürich"`,
		"a\u00a0b\u200d\ufffd": "a\u00a0b\u200d\ufffd",
	} {
		if got := Escape(text); got != want || Escape(got) != got {
			t.Errorf("Escape(%q) is %q, want %q", text, got, want)
		}
	}
}

func TestOperandsAreEscaped(t *testing.T) {
	type name string
	var b strings.Builder
	Fprintf(&b, "%s\t%v\t%s\t%v\t%s|%*s|%-3s|%.2f|%v\n", "a\n", errors.New("b\x1b"), name("c\t"), []string{"d\r"}, Raw("e\tf"), 3, "g", "h", 0.5, time.Second)
	Fprintln(&b, "i\n", []byte("j")[0], errors.New("k\a"))
	if want := "a\\n\tb\\x1b\tc\\t\t[d\\r]\te\tf|  g|h  |0.50|1s\ni\\n 106 k\\a\n"; b.String() != want {
		t.Errorf("got %q, want %q", b.String(), want)
	}
}

func TestBlock(t *testing.T) {
	if got, want := Block("2 bad rows\n  a\x1b\nparley: b"), Raw("2 bad rows\n  a\\x1b\n  parley: b"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestJSON(t *testing.T) {
	const value = "a\u009b\x7f\n\u202eü"
	text, _ := json.MarshalIndent([]string{value}, "", " ")
	var back []string
	got := JSON(text)
	if err := json.Unmarshal([]byte(got), &back); err != nil || back[0] != value || got != "[\n \"a\\u009b\\u007f\\n\\u202eü\"\n]" {
		t.Errorf("got %q, which is %q, %v", got, back, err)
	}
}
