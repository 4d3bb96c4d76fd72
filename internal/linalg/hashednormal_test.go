package linalg

import (
	"math"
	"testing"
)

func TestHashedNormal(t *testing.T) {
	const n = 200_000
	var sum, squares, products, last float64
	for i := range uint32(n) {
		x := HashedNormal(3, uint64(i%7), i)
		sum, squares, products, last = sum+x, squares+x*x, products+x*last, x
	}
	if math.Abs(sum/n) > 0.01 || math.Abs(squares/n-1) > 0.01 || math.Abs(products/n) > 0.01 {
		t.Errorf("mean %v, variance %v, covariance of neighbours %v", sum/n, squares/n, products/n)
	}
}
