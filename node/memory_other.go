//go:build !linux

package node

// MemoryLimit is told on Linux alone.
func MemoryLimit() int64 { return 0 }

func measureMemory() (used, limit int64) { return 0, 0 }
