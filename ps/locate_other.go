//go:build !amd64

package ps

// locate looks up the rows of a batch of keys for the reads and writes of a pagedStore, as locatePortably describes.
// Only amd64 has an assembly kernel for that.
func (t *pagedStore) locate(rows []*float32, offsets []uint32, writable bool) {
	t.locatePortably(rows, offsets, writable)
}
