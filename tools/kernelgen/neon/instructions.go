package neon

import (
	"fmt"
	"strings"
)

// An instruction computes the vector register Vd from Vn and Vm.
type instruction struct {
	syntax string
	// encoding is set if Go's assembler lacks the instruction, as it does nearly all of floating-point SIMD. The syntax
	// is then Arm's, and becomes a comment.
	encoding uint32
}

var (
	fadd         = instruction{"FADD Vd.4S, Vn.4S, Vm.4S", 0x4e20d400}
	fsub         = instruction{"FSUB Vd.4S, Vn.4S, Vm.4S", 0x4ea0d400}
	fmul         = instruction{"FMUL Vd.4S, Vn.4S, Vm.4S", 0x6e20dc00}
	fdiv         = instruction{"FDIV Vd.4S, Vn.4S, Vm.4S", 0x6e20fc00}
	fmax         = instruction{"FMAX Vd.4S, Vn.4S, Vm.4S", 0x4e20f400} // treats NaN and -0 as Go's max does
	fsqrt        = instruction{"FSQRT Vd.4S, Vn.4S", 0x6ea1f800}
	distance     = instruction{"FABD Vd.4S, Vn.4S, Vm.4S", 0x6ea0d400}
	addPairs     = instruction{"FADDP Vd.4S, Vn.4S, Vm.4S", 0x6e20d400}
	greater      = instruction{"FCMGT Vd.4S, Vn.4S, Vm.4S", 0x6ea0e400}
	greaterEqual = instruction{"FCMGE Vd.4S, Vn.4S, Vm.4S", 0x6e20e400}
	fadd64       = instruction{"FADD Vd.2D, Vn.2D, Vm.2D", 0x4e60d400}
	fmul64       = instruction{"FMUL Vd.2D, Vn.2D, Vm.2D", 0x6e60dc00}
	widenLow     = instruction{"FCVTL Vd.2D, Vn.2S", 0x0e617800}
	widenHigh    = instruction{"FCVTL2 Vd.2D, Vn.4S", 0x4e617800}
	andNot       = instruction{"BIC Vd.16B, Vn.16B, Vm.16B", 0x4e601c00}
	intMul       = instruction{"MUL Vd.4S, Vn.4S, Vm.4S", 0x4ea09c00}
	maxOfLanes   = instruction{"UMAXV Sd, Vn.4S", 0x6eb0a800}

	sumOfLanes = instruction{syntax: "VADDV Vn.S4, Vd"}
	intAdd     = instruction{syntax: "VADD Vm.S4, Vn.S4, Vd.S4"}
	intMax     = instruction{syntax: "VUMAX Vm.S4, Vn.S4, Vd.S4"}
	intEqual   = instruction{syntax: "VCMEQ Vm.S4, Vn.S4, Vd.S4"}
	and        = instruction{syntax: "VAND Vm.B16, Vn.B16, Vd.B16"}
	or         = instruction{syntax: "VORR Vm.B16, Vn.B16, Vd.B16"}
	insert     = instruction{syntax: "VBIT Vm.B16, Vn.B16, Vd.B16"} // the bits of Vn where Vm is set
)

// assembled returns an instruction that Go's assembler has.
func assembled(format string, operands ...any) instruction {
	return instruction{syntax: fmt.Sprintf(format, operands...)}
}

// text returns the line of assembly for some registers.
func (in instruction) text(d, n, m int) string {
	text := strings.NewReplacer(
		"Vd", fmt.Sprint("V", d), "Sd", fmt.Sprint("S", d), "Vn", fmt.Sprint("V", n), "Vm", fmt.Sprint("V", m),
	).Replace(in.syntax)
	if in.encoding == 0 {
		return text
	}
	return fmt.Sprintf("WORD $0x%08x // %s", in.encoding|uint32(m<<16|n<<5|d), text)
}

// A precision is a floating-point type.
type precision struct {
	name, lanes string
	size, shift int // size is in bytes, and 1<<shift
	add, mul    instruction
}

var (
	single = precision{"float32", "S4", 4, 2, fadd, fmul}
	double = precision{"float64", "D2", 8, 3, fadd64, fmul64}
)
