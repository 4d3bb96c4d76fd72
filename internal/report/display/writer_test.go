package display

import (
	"strings"
	"testing"
)

func TestWriter(t *testing.T) {
	for _, c := range []struct {
		isJSON     bool
		text, want string
	}{
		{false, "é\x1b[2J,\u009b\t火\r\xff\n", `é\x1b[2J,\u009b` + "\t" + `火\r\xff` + "\n"},
		{true, "{\"a\":\"😀\u009b\u007f\"}\n", `{"a":"😀\u009b\u007f"}` + "\n"},
	} {
		for size := 1; size <= len(c.text); size++ { // characters may be split between writes
			var got strings.Builder
			w := Writer{To: &got, JSON: c.isJSON}
			for at := 0; at < len(c.text); at += size {
				w.Write([]byte(c.text[at:min(at+size, len(c.text))]))
			}
			if got.String() != c.want {
				t.Errorf("in pieces of %d bytes: got %q, want %q", size, got.String(), c.want)
			}
		}
	}
}
