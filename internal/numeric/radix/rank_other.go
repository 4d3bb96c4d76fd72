//go:build !amd64

package radix

type ranks struct{}

func (s *Sorter) rank([]uint64, int, int) bool { return false }
