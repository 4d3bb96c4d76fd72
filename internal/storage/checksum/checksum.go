// Package checksum computes the CRC32C of large buffers. On processors with 512-bit carry-less
// multiplication it is several times as fast as hash/crc32. internal/net/wire uses it for frames, and
// datashard/shardcache for parsed rows. Update is a pure function.
package checksum

import "hash/crc32"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Update returns the CRC32C of some data followed by p, given the CRC32C sum of that data. Start with a sum of 0.
func Update(sum uint32, p []byte) uint32 {
	sum, p = fold(sum, p)
	return crc32.Update(sum, castagnoli, p)
}
