package topicmath

import (
	"os"

	"golang.org/x/sys/cpu"
)

// scatters says that the processor can store the lanes of a vector at different places, which needs AVX-512.
var scatters = wide && cpu.X86.HasAVX512F && cpu.X86.HasBMI2 && os.Getenv("PARLEY_KERNELS") == ""
