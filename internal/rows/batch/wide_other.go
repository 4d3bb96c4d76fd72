//go:build !amd64

package batch

func (bitmap) wideMark([]uint32) int { return 0 }

func (bitmap) wideRank(_, _ []uint32) int { return 0 }

func (bitmap) wideList([]uint32) (int, bool) { return 0, false }

func wideCopyRows([]uint32, []float32, *rowSpans, int, uint32) bool { return false }
