//go:build !amd64 && !arm64

package gemm

var single = portableSingle
