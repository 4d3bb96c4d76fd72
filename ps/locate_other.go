//go:build !amd64

package ps

func (t *pagedStore) locate(rows []*float32, offsets []uint32, writable bool) {
	t.locatePortably(rows, offsets, writable)
}
