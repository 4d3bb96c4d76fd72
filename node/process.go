package node

import (
	"sync"

	"parley/datashard/format/columnar"
	"parley/internal/process/memory"
)

// Version is Parley's version, as recorded in reports and models and exchanged between agents.
const Version = "0.8.0"

// Any program that can run a node reads Parquet within its memory limit, also before the node starts.
func init() { columnar.MemoryLimit = sync.OnceValue(memory.Limit) }
