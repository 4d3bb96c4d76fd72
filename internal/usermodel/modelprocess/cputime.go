package modelprocess

import (
	"sync/atomic"
	"time"
)

// cpuTime is the result of ProcessorTime in nanoseconds.
var cpuTime atomic.Int64

// ProcessorTime returns the user and system time of all model processes that this program has had, with their
// descendants. A node adds it to its own, or its reports would blame other programs for the busy cores. It is 0 except on
// Linux.
func ProcessorTime() time.Duration { return time.Duration(cpuTime.Load()) }
