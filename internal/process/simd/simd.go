// Package simd says which vector instructions this process may use: those that the processor has, and that the
// environment variable PARLEY_KERNELS allows. "portable" allows none, and "avx2" excludes AVX-512.
//
// Every package with kernels in assembly copies what it needs into a variable of its own, which its tests switch to
// compare the kernels with the portable code. All kernels give the same bits. The values here never change.
package simd

import (
	"os"
	"runtime"

	"golang.org/x/sys/cpu"
)

// Requested returns the value of PARLEY_KERNELS, which is empty for the best kernels that the processor can run.
// linalg.CheckKernels validates it.
func Requested() string { return os.Getenv("PARLEY_KERNELS") }

var (
	// NEON is the vector unit that every arm64 processor has.
	NEON = runtime.GOARCH == "arm64" && Requested() != "portable"

	// AVX2 is the base of all kernels for amd64. Processors have the next two extensions along with it, but some
	// virtual machines hide them.
	AVX2 = cpu.X86.HasAVX2 && Requested() != "portable"
	// AVX2Floats adds fused multiplication and the conversion of 16-bit floats.
	AVX2Floats = AVX2 && cpu.X86.HasFMA && cpu.X86.HasF16C
	// AVX2Bits adds the instructions that count, extract and deposit bits.
	AVX2Bits = AVX2 && cpu.X86.HasBMI1 && cpu.X86.HasBMI2 && cpu.X86.HasPOPCNT

	// AVX512 is the level x86-64-v4, which includes all of AVX2.
	AVX512 = AVX2Floats && AVX2Bits && Requested() == "" &&
		cpu.X86.HasAVX512F && cpu.X86.HasAVX512BW && cpu.X86.HasAVX512CD && cpu.X86.HasAVX512DQ && cpu.X86.HasAVX512VL
)
