package checksum

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"
)

func TestUpdate(t *testing.T) {
	g := rand.New(rand.NewPCG(1, 1))
	all := make([]byte, 20_000)
	for i := range all {
		all[i] = byte(g.Uint32())
	}
	for i := range 2000 {
		p, sum := all[g.IntN(64):][:g.IntN(len(all)-64)], g.Uint32()
		if i%4 == 0 {
			p = p[:len(p)/8]
		}
		if got, want := Update(sum, p), crc32.Update(sum, castagnoli, p); got != want {
			t.Fatalf("%d bytes behind %08x: %08x, not %08x", len(p), sum, got, want)
		}
	}
}

func BenchmarkUpdate(b *testing.B) {
	p := make([]byte, 256<<10)
	b.Run("here", func(b *testing.B) {
		b.ReportAllocs()
		b.SetBytes(int64(len(p)))
		for range b.N {
			Update(1, p)
		}
	})
	b.Run("hash/crc32", func(b *testing.B) {
		b.SetBytes(int64(len(p)))
		for range b.N {
			crc32.Update(1, castagnoli, p)
		}
	})
}
