package gemm

import "parley/internal/process/simd"

// singleKernels are those that this process may use.
func singleKernels() map[string]*kernel {
	k := map[string]*kernel{"portable": portableSingle}
	if simd.AVX2 {
		k["avx2"] = avx2Single
	}
	if simd.AVX512 {
		k["avx512"] = avx512Single
	}
	return k
}
