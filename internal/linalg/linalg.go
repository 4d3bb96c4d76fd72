// Package linalg has the arithmetic that reaches a model: kernels over slices and sparse
// rows, and the elementary functions. Packages that learn call it. They do no
// floating-point work of their own that a model depends on.
//
// Every function gives the same bits on every machine. Three rules ensure this:
//
//   - No product and sum are fused. For x*y+z, Go may round once or twice, depending on
//     the processor (arm64, GOAMD64=v3). So a product that is added to something is
//     converted explicitly, which forbids this. Or it is exact in the wider type (float32
//     times float32 in float64), where fusing makes no difference.
//   - Sums have fixed lanes. There are 8 partial sums in float64. Element j goes to lane
//     j mod 8, and the lanes are added along one fixed tree. Registers of 4 or 8 lanes do
//     the same, so SIMD kernels give the same bits.
//   - exp, log and similar functions are our own, because those of package math have
//     versions in assembly that differ. Only exact functions of math are used: Sqrt,
//     Floor, Abs, and the conversions of bits.
//
// Where the processor has AVX2, the kernels over slices do most of their work in
// assembly, which tools/kernelgen writes. It does the same operations on 8 lanes at a
// time. Each is rounded, and none is fused. On arm64 the most used kernels do so with
// NEON. Go does the rest. It does everything on other processors, and with
// PARLEY_KERNELS=portable in the environment. The tests compare the two with ==.
//
// columns.go has the kernels over the dense columns of a table. Package topk has the search for the largest dot
// products.
//
// The comment of each kernel is the loop that it equals, in which products are rounded
// before they are added. Destinations come first. Slices of wrong lengths are programming
// errors, and panic. The functions hold no state. Any goroutine may call them, on data
// that nobody else writes.
package linalg

const badLength = "linalg: slices differ in length"

// checkLength panics unless two lengths are equal. It is inlined, so the compiler drops the bounds checks after it.
func checkLength(a, b int) {
	if a != b {
		panic(badLength)
	}
}

// tree adds eight lanes in the order in which halving a register does.
func tree(s0, s1, s2, s3, s4, s5, s6, s7 float64) float64 {
	return ((s0 + s4) + (s2 + s6)) + ((s1 + s5) + (s3 + s7))
}
