//go:build !amd64

package libsvm

import "parley/internal/rows/batch"

type plainScratch struct{}

// plainFeatures leaves all features to its caller.
func (p *Parser) plainFeatures(dst []uint64, _ []byte, i int, _ uint64) ([]uint64, int) {
	return dst[:0], i
}

// appendHashed leaves the row to its caller.
func appendHashed(*batch.CSR, []uint64, int) bool { return false }
