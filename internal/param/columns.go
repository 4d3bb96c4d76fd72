package param

import "math"

// MaxColumns bounds the columns of a row. The highest 32-bit number is left for the bias behind them.
const MaxColumns = math.MaxUint32

// MaxHashBits bounds data.hash.bits.
const MaxHashBits = 32

// HashedColumns returns the number of columns of feature hashing.
func HashedColumns(bits int) int64 { return min(int64(1)<<bits, MaxColumns) }

// HashedColumn returns the column of a hash that has been cut to its bits. With 32 bits, the two highest
// hashes share one.
func HashedColumn(hash uint32) uint32 { return min(hash, MaxColumns-1) }
