//go:build !linux

package node

import "math"

// cpuQuota returns +Inf except on Linux.
func cpuQuota() float64 { return math.Inf(1) }
