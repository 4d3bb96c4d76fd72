package rawfile

import "parley/internal/param"

// Limits are the sizes that bound reading. Only tests use other values than DefaultLimits.
type Limits struct {
	// Chunk is how much of a file is scanned at once. It fits the CPU cache.
	Chunk int64
	// Line is the longest row allowed: each core holds one at a time. It is no
	// less than chunk, so only the last row of a chunk can be longer.
	Line int64
	// Block is how much text is parsed and cached together if shards are smaller, since creating a cache file costs
	// as much as parsing a few hundred KB. Larger blocks would be wasted, as shards are read in random order.
	Block int64
	// Split is the size from which a file is divided into splits.
	Split int64
	// Bomb is the size up to which a file may decompress whatever its compression ratio. Beyond it, package spool's
	// ratio applies.
	Bomb int64
}

// MaxRowBytes is the length of the longest line or record of text that is read.
const MaxRowBytes = 64 << 20

// DefaultLimits are the limits of all datasets outside tests.
var DefaultLimits = Limits{Chunk: 256 << 10, Line: MaxRowBytes, Block: 512 << 10, Split: 16 << 20, Bomb: 1 << 30}

// LongRowError is the error of a row beyond the limit of longest bytes. quoted says that it may have several lines.
func LongRowError(path string, line, longest int64, quoted bool) error {
	what := "line"
	remedy := "split it, or correct its line endings"
	if quoted {
		what = "row that begins here"
		remedy = "close its quotes, or split it"
	}
	return param.Errorf(param.Invalid, "%s:%d: the %s is longer than %d bytes: %s", path, line, what, longest, remedy)
}
