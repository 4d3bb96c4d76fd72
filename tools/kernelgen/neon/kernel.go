package neon

import (
	"bytes"
	"fmt"

	"github.com/mmcloughlin/avo/gotypes"
)

// A kernel is a function that is being written. Its registers are allocated like a stack, and freed by scope.
type kernel struct {
	text               *bytes.Buffer
	signature          *gotypes.Signature
	registers, vectors int // in use
	labels             int
}

// A register is the name of a general-purpose register.
type register string

// usable are the registers that neither the linker (16, 17), the system (18) nor Go (from 26) reserves.
var usable = []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 19, 20, 21, 22, 23, 24, 25}

func (k *kernel) emit(format string, operands ...any) {
	fmt.Fprintf(k.text, "\t"+format+"\n", operands...)
}

// scalar emits an instruction whose last operand is a new register, and returns that.
func (k *kernel) scalar(format string, operands ...any) register {
	r := k.newRegister()
	k.emit("%s, %s", fmt.Sprintf(format, operands...), r)
	return r
}

func (k *kernel) newRegister() register {
	k.registers++
	return register(fmt.Sprint("R", usable[k.registers-1]))
}

// scope runs the body, and frees the registers that it has allocated.
func (k *kernel) scope(body func()) {
	registers, vectors := k.registers, k.vectors
	body()
	k.registers, k.vectors = registers, vectors
}

// slot returns the address of a parameter or result.
func slot(c gotypes.Component) string {
	resolved, err := c.Resolve()
	if err != nil {
		panic(err)
	}
	return resolved.Addr.Asm()
}

// param loads a parameter of 64 bits.
func (k *kernel) param(name string) register {
	return k.scalar("MOVD %s", slot(k.signature.Params().Lookup(name)))
}

// stride loads a parameter that counts elements, as a number of bytes.
func (k *kernel) stride(name string, of precision) register {
	r := k.param(name)
	k.emit("LSL $%d, %s", of.shift, r)
	return r
}

// result sets the result, which has 64 bits.
func (k *kernel) result(r register) { k.emit("MOVD %s, %s", r, slot(k.signature.Results().At(0))) }

func (k *kernel) copy(r register) register { return k.scalar("MOVD %s", r) }

// advance adds a number of bytes to a pointer.
func (k *kernel) advance(p register, size int) { k.emit("ADD $%d, %s", size, p) }

// nextElement reads a uint32 i, moves the index past it, and returns the address of element i of a float32 array.
func (k *kernel) nextElement(array, index register) register {
	p := k.scalar("MOVWU.P 4(%s)", index)
	k.emit("ADD %s<<2, %s, %[1]s", p, array)
	return p
}

func (k *kernel) label(name string) { fmt.Fprintf(k.text, "\n%s:\n", name) }

// strips covers count elements with one loop for each width, which runs while that many are left.
func (k *kernel) strips(count register, widths []int, body func(width int)) {
	k.scope(func() {
		left := k.scalar("SUBS $%d, %s", widths[0], count)
		for i, width := range widths {
			if i > 0 {
				k.emit("ADDS $%d, %s", widths[i-1]-width, left)
			}
			k.labels++
			loop, done := fmt.Sprint("loop", k.labels), fmt.Sprint("done", k.labels)
			k.emit("BLT %s", done)
			k.label(loop)
			k.scope(func() { body(width) })
			k.emit("SUBS $%d, %s", width, left)
			k.emit("BGE %s", loop)
			k.label(done)
		}
	})
}

// loop runs the body count/step times.
func (k *kernel) loop(count register, step int, body func()) {
	k.strips(count, []int{step}, func(int) { body() })
}
