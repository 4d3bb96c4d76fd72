//go:build !amd64

package topk

const useSIMD = false

func boundScores(dst *[panelSize]float32, x []int16, codes []int8, steps *[panelSize]float32, margin float32) {
	boundScoresPortable(dst, x, codes, steps, margin)
}
