//go:build !amd64

package ps

// locate serves the reads and writes of a pagedStore, which has a row of floats for each parameter that was written.
// It sets rows[i] to the address of the row of the parameter at offsets[i] in the range, or to that of a row of zeros
// if it has none. With writable, a row that is shared with a checkpoint in progress counts as missing. Only amd64 has
// an assembly kernel for that, so this version calls the Go code.
func (t *pagedStore) locate(rows []*float32, offsets []uint32, writable bool) {
	t.locatePortably(rows, offsets, writable)
}
