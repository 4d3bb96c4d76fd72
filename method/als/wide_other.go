//go:build !amd64

package als

const wide = false

func mulCodes(*[panelSize]float32, []float32, []int8) { panic("als: no kernel for this processor") }
