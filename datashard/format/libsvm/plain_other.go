//go:build !amd64

package libsvm

import "parley/internal/rows/batch"

type plainScratch struct{}

// plainFeatures parses nothing, since this architecture has no vector kernel. The caller parses all features.
func (p *Parser) plainFeatures(dst []uint64, _ []byte, i int, _ uint64) ([]uint64, int) {
	return dst[:0], i
}

// appendHashed returns false, since this architecture has no vector kernel. The caller appends the row.
func appendHashed(*batch.CSR, []uint64, int) bool { return false }
