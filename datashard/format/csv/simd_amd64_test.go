package csv

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// TestFindSeparators checks the kernel and its portable twin.
func TestFindSeparators(t *testing.T) {
	defer func(was bool) { useSIMD = was }(useSIMD)
	r := rand.New(rand.NewPCG(1, 1))
	for _, useSIMD = range []bool{useSIMD, false} {
		p := Parser{Dialect: Dialect{Comma: ';'}}
		var text []byte
		for range 300 {
			text = append(text, pick(r, ';', '\n', ';'+128, byte(r.Uint32())))
			p.findSeparators(text)
			for i, c := range text {
				if (p.stops[i/64]>>(i%64)&1 == 1) != (c == ';' || c == '\n') {
					t.Fatalf("useSIMD %v: byte %d of %q", useSIMD, i, text)
				}
			}
		}
	}
}

// TestUnusualBytes puts each byte into the part of a text that the kernel reads, and into the rest.
func TestUnusualBytes(t *testing.T) {
	p := Parser{Dialect: Dialect{Comma: '\t'}}
	for c := range 256 {
		for _, at := range []int{c % 128, 128 + c%9} {
			text := bytes.Repeat([]byte("a1\t-.\r\n"), 20)
			text[at] = byte(c)
			if got := p.findSeparators(text); got != (c == ' ' || c == '"' || c == 0 || c == 2 || c >= 128) {
				t.Errorf("byte %d at %d is unusual: %t", c, at, got)
			}
		}
	}
}
