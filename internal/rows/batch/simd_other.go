//go:build !amd64

package batch

func (bitmap) simdMark([]uint32) int { return 0 }

func (bitmap) simdRank(_, _ []uint32) int { return 0 }

func (bitmap) simdList([]uint32) (int, bool) { return 0, false }

func simdCopyRows([]uint32, []float32, *rowSpans, int, uint32) bool { return false }
