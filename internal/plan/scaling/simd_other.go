//go:build !amd64

package scaling

func (*RowScaler) simdScale([]float32, []uint32, []float32) int { return 0 }
