//go:build !amd64

package trainer

func (columnSet) simdGather(_, _ []float32) (words, members int) { return 0, 0 }

func simdAddUnion(_, _, _ []float32, _, _ columnSet) (words int) { return 0 }
