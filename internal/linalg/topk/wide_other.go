//go:build !amd64

package topk

const wide = false

func mulCodes(*[panelSize]float32, []float32, []int8) { panic("topk: no kernel for this processor") }
