package charset

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestDecode(t *testing.T) {
	for _, c := range []struct{ name, stored, want string }{
		{"", "caf\xC3\xA9", "café"},
		{"windows-1252", "\x80 caf\xE9", "€ café"},
		{"Windows-1250", "z\xB3oty", "złoty"},
		{"shift_jis", "\x93\x8C\x8B\x9E", "東京"},
		{"CP932", "\x87\x40\x93\x8C", "①東"},
		{"Windows-31J", "\x93\x8C\x8B\x9E", "東京"},
		{"IBM037", "\x81\x25", "a\n"},
		{"utf-16le", "a\x00\x3D\xD8\xB2\xDE", "a🚲"},
		{"", "\xFF\xFEa\x00", "a"},
		{"shift_jis", "\xFE\xFF\x00a", "a"},
		{"windows-1252", "\uFEFFé", "\uFEFFé"},
		// These files have the replacement character itself.
		{"", "\xFF\xFE\xFD\xFF", "\uFFFD"},
		{"", "\xFE\xFF\xFF\xFD", "\uFFFD"},
		{"utf-16", "\xFF\xFD", "\uFFFD"},
		{"gb18030", "\x84\x31\xA4\x37", "\uFFFD"},
	} {
		if got := string(Decode([]byte(c.stored), c.name)); got != c.want {
			t.Errorf("%q in %q is %q, want %q", c.stored, c.name, got, c.want)
		}
	}
}

func TestInvalidBytesStayInvalid(t *testing.T) {
	for _, c := range []struct {
		name, stored string
		line         int64
	}{
		{"", "a\nb\ncaf\xE9\n", 3},
		{"", "\xFF\x00\nb\n", 0},
		{"windows-1252", "a\n\x81\n", 2},
		{"us-ascii", "a\n\xE9", 2},
		{"shift_jis", strings.Repeat("\x93\x8C\n", 5000) + "\x93", 5001},
		{"", "\xFF\xFEa\x00\n\x00\x3D\xD8b\x00", 2},
		{"", "\xFF\xFE\xFD\xFF\n\x00b", 2},
	} {
		if got := Check(Decode([]byte(c.stored), c.name)); got != c.line {
			t.Errorf("%.20q in %q: line %d, want %d", c.stored, c.name, got, c.line)
		}
	}
}

func TestCharactersAcrossReads(t *testing.T) {
	r := NewReader(iotest.OneByteReader(strings.NewReader("\xFF\xFE\xFD\xFF\x3D\xD8\xB2\xDE")), "utf-16le")
	got, err := io.ReadAll(r)
	if err != nil || string(got) != "\uFFFD🚲" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestNames(t *testing.T) {
	for _, name := range []string{"nonsense", "utf-32", "iso-2022-kr"} {
		if Validate(name) == nil {
			t.Errorf("%s is accepted", name)
		}
	}
	for name, want := range map[string]bool{"": true, "latin1": true, "cp1252": true, "utf8": false, "utf-16le": true, "UTF-8": false, Mixed: false} {
		if err := Validate(name); err != nil || IsChecked(name) != want {
			t.Errorf("%q: checked: %t, %v", name, !want, err)
		}
	}
	for name, want := range map[string]bool{"shift_jis": true, "koi8-r": true, "utf-16be": false, "ibm037": false,
		"iso-2022-jp": false, "hz-gb-2312": false} {
		if KeepsASCII(name) != want {
			t.Errorf("%s keeps ASCII: %t", name, !want)
		}
	}
}
