package rpc

import "parley/internal/linalg/buffer"

// Numbers converts between the integers of messages and their named types.
func Numbers[To, From ~int | ~uint32 | ~uint64](list []From) []To {
	return buffer.Map(list, func(x From) To { return To(x) })
}
