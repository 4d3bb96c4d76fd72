package rowhash

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"math/bits"
)

// Hash is the hash of a sequence of rows: a polynomial with the rows' hashes as its coefficients,
// modulo a prime. The hashes of consecutive splits can be combined, so the result does not depend on
// how the rows are divided. docs/formats/data.md specifies it.
type Hash struct{ Sum uint64 }

const (
	hashPrime = 1<<61 - 1
	hashBase  = 0x1E37_79B9_7F4A_7C15
)

// Add appends a row.
func (h *Hash) Add(row uint64) { h.Sum = reduce(mulMod(h.Sum, hashBase) + reduce(row)) }

// Join appends rows, given their number and their own sum.
func (h *Hash) Join(sum uint64, rows int64) {
	for power := uint64(hashBase); rows > 0; rows, power = rows/2, mulMod(power, power) {
		if rows%2 == 1 {
			h.Sum = mulMod(h.Sum, power)
		}
	}
	h.Sum = reduce(h.Sum + reduce(sum))
}

// Hex returns the hash of a dataset of so many rows.
func (h *Hash) Hex(rows int64) string {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(rows)), h.Sum))
	return hex.EncodeToString(sum[:])
}

func mulMod(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return reduce((hi<<3 | lo>>61) + lo&hashPrime)
}

func reduce(x uint64) uint64 {
	x = x>>61 + x&hashPrime
	if x >= hashPrime {
		x -= hashPrime
	}
	return x
}

// Castagnoli is the table of CRC32C, with which headers and the segments of splits are checked.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)
