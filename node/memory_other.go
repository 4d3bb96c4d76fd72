//go:build !linux

package node

// MemoryLimit returns 0 except on Linux.
func MemoryLimit() int64 { return 0 }

func measureMemory() (used, limit int64) { return 0, 0 }

// FatalMemoryLimit returns zeros, since only Linux has cgroups.
func FatalMemoryLimit() (used, limit int64) { return 0, 0 }
