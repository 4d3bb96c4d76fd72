package linalg

import (
	"fmt"

	"parley/internal/process/simd"
)

// useSIMD says that the SIMD kernels are used. It is set at start and by tests.
var useSIMD = simd.AVX2Floats || simd.NEON

// Kernels names the path that the kernels take in this process: "avx2", "neon" or
// "portable". All give the same bits.
func Kernels() string {
	if useSIMD {
		return simdName
	}
	return "portable"
}

// CheckKernels returns an error if the environment variable PARLEY_KERNELS asks
// for kernels that this process does not have. It may be "portable", "avx2", "neon", or
// empty for the best that there is.
func CheckKernels() error {
	switch k := simd.Requested(); k {
	case "", Kernels():
		return nil
	case "avx2":
		return fmt.Errorf("PARLEY_KERNELS=%s: this processor has no AVX2, FMA and F16C: set it to portable, which gives the same bits, or unset it", k)
	case "neon":
		return fmt.Errorf("PARLEY_KERNELS=%s: this is not a build for arm64: set it to portable, which gives the same bits, or unset it", k)
	default:
		return fmt.Errorf("PARLEY_KERNELS=%s: unknown kernels: set it to avx2, neon or portable, or unset it", k)
	}
}
