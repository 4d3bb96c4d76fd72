//go:build !amd64

package trainer

func (columnSet) wideGather(_, _ []float32) (words, members int) { return 0, 0 }

func wideAddUnion(_, _, _ []float32, _, _ columnSet) (words int) { return 0 }
