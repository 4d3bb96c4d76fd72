package gemm

func singleKernels() map[string]*kernel {
	return map[string]*kernel{"portable": portableSingle, "neon": neonSingle}
}
