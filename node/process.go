package node

import (
	"sync"

	"parley/datashard/format/columnar"
	"parley/internal/net/protocol"
	"parley/internal/process/memory"
)

// Version is Parley's version, as recorded in reports and models.
const Version = protocol.Release

// Any program that can run a node reads Parquet within its memory limit, also before the node starts.
func init() { columnar.MemoryLimit = sync.OnceValue(memory.Limit) }
