package main

import (
	"math/bits"

	"github.com/mmcloughlin/avo/attr"
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/gotypes"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// A kernel is an assembly function that is being generated. It takes pointers and a number of elements n, which is a
// multiple of its loop's width. It must not use fused multiply-add: the portable Go version rounds every product, and
// both must give the same bits.
type kernel struct {
	emitter
	index reg.GPVirtual // the position of the loop, in elements
	count reg.GPVirtual // the parameter n
}

// begin starts a function. Its parameter n is the number of elements, above 0.
func begin(c *build.Context, name, signature string, doc ...string) *kernel {
	c.Function(name)
	c.Attributes(attr.NOSPLIT)
	c.SignatureExpr(signature)
	c.Pragma("noescape")
	c.Doc(doc...)
	k := &kernel{emitter: emitter{c}, index: c.GP64(), count: c.GP64()}
	c.Load(c.Param("n"), k.count)
	return k
}

// shift returns log2(size): the left shift that converts a number of elements of that size to bytes.
func shift(size int) operand.U8 { return operand.U8(bits.Len(uint(size)) - 1) }

// pointer loads a parameter.
func (k *kernel) pointer(name string) reg.Register { return k.Load(k.Param(name), k.GP64()) }

// slots loads the pointers of a parameter that points to an array of them.
func (k *kernel) slots(name string, n int) (p []reg.Register) {
	array := k.pointer(name)
	for s := range n {
		p = append(p, k.integer(k.MOVQ, operand.Mem{Base: array, Disp: 8 * s}))
	}
	return p
}

// constants broadcasts the first n float32 of the array that the parameter c points to.
func (k *kernel) constants(n int) []reg.VecVirtual {
	return k.broadcastAll(k.VBROADCASTSS, k.pointer("c"), 4, n)
}

// doubleConstants broadcasts the first n float64 of the array that a parameter points to.
func (k *kernel) doubleConstants(name string, n int) []reg.VecVirtual {
	return k.broadcastAll(k.VBROADCASTSD, k.pointer(name), 8, n)
}

// scalar broadcasts a parameter, a float64, to a register of 512 bits if wide is set, and otherwise of 256.
func (k *kernel) scalar(name string, wide bool) reg.VecVirtual {
	return into(k.vector(wide), k.VBROADCASTSD, addressOf(k.Param(name)))
}

// addressOf returns the place of a parameter or a result on the stack. Kernels read and write floating-point ones
// there, since avo's Load and Store would use the SSE instructions that checkNoSSE refuses.
func addressOf(c gotypes.Component) operand.Mem {
	basic, err := c.Resolve()
	if err != nil {
		panic(err)
	}
	return basic.Addr
}

// loop emits a loop that runs body for the indices 0, step, 2·step, … below n. It then emits end, unless that is nil,
// and the function's return.
func (k *kernel) loop(step int, body func(), end func()) {
	k.scan("loop", step, body)
	if end != nil {
		end()
	}
	k.finish()
}

// scan is a loop within a kernel, over n elements.
func (k *kernel) scan(label string, step int, body func()) {
	k.XORQ(k.index, k.index)
	k.Label(label)
	body()
	k.ADDQ(operand.U8(uint8(step)), k.index)
	k.jumpIf(k.JLT, k.index, k.count, label)
}

// finish returns from the function. It clears the upper lanes first, which would slow down SSE code.
func (k *kernel) finish() {
	k.VZEROUPPER()
	k.RET()
}

// finishWith is finish for a function with one result.
func (k *kernel) finishWith(result reg.Register) {
	k.Store(result, k.ReturnIndex(0))
	k.finish()
}

// strides returns the bytes between rows of a matrix, from a parameter that counts
// elements.
func (k *kernel) strides(name string, size int) reg.Register {
	r := k.pointer(name)
	k.SHLQ(shift(size), r)
	return r
}

// at addresses the current elements, of the given size, at a pointer.
func (k *kernel) at(p reg.Register, size uint8) operand.Mem {
	return operand.Mem{Base: p, Index: k.index, Scale: size}
}

// load returns the 8 current float32 at a pointer.
func (k *kernel) load(p reg.Register) reg.VecVirtual { return k.loadSingles(k.at(p, 4)) }

// store writes the 8 current float32 at a pointer.
func (k *kernel) store(p reg.Register, y reg.VecVirtual) { k.VMOVUPS(y, k.at(p, 4)) }

// untouched returns a mask of the current 8 keys whose touch counts, in the array at p, are 0.
func (k *kernel) untouched(p reg.Register) reg.VecVirtual {
	y := k.zeroIntegers()
	k.VPCMPEQD(k.at(p, 4), y, y)
	return y
}

// keep resets the lanes of y that are set in mask to their values in the array at old.
func (k *kernel) keep(y, mask reg.VecVirtual, old reg.Register) {
	k.VBLENDVPS(mask, k.at(old, 4), y, y)
}
