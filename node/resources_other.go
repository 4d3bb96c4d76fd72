//go:build !linux

package node

import "time"

func processorTime() time.Duration { return -1 }

func machineIdle() time.Duration { return 0 }

func interfaceOf(string) string { return "" }

// measureUsage is implemented only on Linux.
func measureUsage(string) usage { return usage{cpu: -1, sent: -1, received: -1} }
