package linalg

import "math"

// Operation is an element-wise function of two float64 operands, a and b. Those of one operand ignore b.
type Operation uint8

// The operations.
const (
	OpAdd Operation = iota
	OpSub
	OpMul
	OpDiv
	OpMax  // NaN if an operand is
	OpStep // 1 if a > b, 1/2 if a = b, and otherwise 0
	OpSqrt
	OpExp
	OpLog
)

// Instruction sets the register Dst to an operation of the registers A and B.
type Instruction struct {
	Op        Operation
	Dst, A, B int32
}

// Execute runs instructions on registers of one number each.
func Execute(code []Instruction, registers []float64) {
	for _, in := range code {
		a, b := registers[in.A], registers[in.B]
		switch in.Op {
		case OpAdd:
			a += b
		case OpSub:
			a -= b
		case OpMul:
			a = float64(a * b)
		case OpDiv:
			a /= b
		case OpMax:
			a = max(a, b) + 0 // the sum turns -0 into 0, since processors differ in which zero is the larger
		case OpStep:
			a = float64(float64(OneIf(a > b)+OneIf(a >= b)) / 2)
		case OpSqrt:
			a = math.Sqrt(a)
		case OpExp:
			a = Exp(a)
		case OpLog:
			a = Log(a)
		}
		registers[in.Dst] = a
	}
}

// OneIf returns 1 if a condition holds, and otherwise 0. It compiles without a branch.
func OneIf(holds bool) int {
	if holds {
		return 1
	}
	return 0
}

// Of returns the result for one pair of operands.
func (op Operation) Of(a, b float64) float64 {
	registers := [2]float64{a, b}
	Execute([]Instruction{{Op: op, B: 1}}, registers[:])
	return registers[0]
}

// All sets dst[i] to op.Of(a[i], b[i]). dst must not overlap the operands.
func (op Operation) All(dst, a, b []float64) {
	a, b = a[:len(dst)], b[:len(dst)]
	for i := simdOperation(op, dst, a, b); i < len(dst); i++ {
		switch op { // the most frequent operations are not worth a call
		case OpAdd:
			dst[i] = a[i] + b[i]
		case OpSub:
			dst[i] = a[i] - b[i]
		case OpMul:
			dst[i] = a[i] * b[i]
		default:
			dst[i] = op.Of(a[i], b[i])
		}
	}
}
