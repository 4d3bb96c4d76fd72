package gemm

import "golang.org/x/sys/cpu"

// singleKernels are those that this processor has.
func singleKernels() map[string]*kernel {
	k := map[string]*kernel{"portable": portableSingle}
	if cpu.X86.HasAVX2 {
		k["avx2"] = avx2Single
	}
	if cpu.X86.HasAVX512F {
		k["avx512"] = avx512Single
	}
	return k
}
