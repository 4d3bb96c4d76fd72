package simd

import (
	"os"
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/cpu"
)

func TestRequestLimitsTheKernels(t *testing.T) {
	switch Requested() {
	case "portable":
		if NEON || AVX2 || AVX2Floats || AVX2Bits || AVX512 {
			t.Error("vector instructions are in use")
		}
	case "avx2":
		if AVX2 != cpu.X86.HasAVX2 || AVX512 {
			t.Errorf("AVX2 is %v, and AVX512 is %v", AVX2, AVX512)
		}
	case "":
		if AVX2 != cpu.X86.HasAVX2 || NEON != (runtime.GOARCH == "arm64") {
			t.Errorf("AVX2 is %v, and NEON is %v", AVX2, NEON)
		}
		// The variable is read when a process starts.
		for _, request := range []string{"portable", "avx2"} {
			child := exec.Command(os.Args[0], "-test.run", t.Name())
			child.Env = append(os.Environ(), "PARLEY_KERNELS="+request)
			if out, err := child.CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", request, err, out)
			}
		}
	}
}
