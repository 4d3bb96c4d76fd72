//go:build !amd64

package checksum

func fold(sum uint32, p []byte) (uint32, []byte) { return sum, p }
