//go:build !amd64 && !arm64

package gemm

func singleKernels() map[string]*kernel {
	return map[string]*kernel{"portable": portableSingle}
}
