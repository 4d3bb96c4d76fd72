package duplex

import (
	"fmt"
	"testing"

	"parley/internal/net/wire"
)

// BenchmarkStream sends messages one way.
func BenchmarkStream(b *testing.B) {
	for _, n := range []int{1 << 8, 1 << 14, 1 << 18} {
		b.Run(fmt.Sprintf("%dKB", n>>8), func(b *testing.B) {
			c := dial(b, serve(b, func(s *Stream) Status { _ = drain(s); return Status{} }))
			f := request(wire.NewSender(), 0, n)
			b.ReportAllocs()
			b.SetBytes(int64(4 * n))
			for b.Loop() {
				if err := c.Send(f); err != nil {
					b.Fatal(err)
				}
			}
			c.CloseSend()
			_ = drain(c)
		})
	}
}
