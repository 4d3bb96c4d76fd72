//go:build !amd64

package scaling

func (*RowScaler) wideScale([]float32, []uint32, []float32) int { return 0 }
