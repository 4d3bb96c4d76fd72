// Package buffer has the helpers for slices that package slices lacks, most of which let hot loops reuse memory.
package buffer

import (
	"fmt"
	"math/bits"
	"slices"
	"unsafe"
)

// Resize returns a slice of length n, which is x if that has the capacity. It keeps all elements up to the capacity of
// x, so those beyond its length may be left over from an earlier use.
func Resize[T any](x []T, n int) []T { return slices.Grow(x[:0], n)[:n] }

// Zeros returns a zeroed slice of length n, which reuses the memory of x if that has the capacity.
func Zeros[T any](x []T, n int) []T {
	x = Resize(x, n)
	clear(x)
	return x
}

// Sequence returns the numbers from 0 to n-1, such as the order of rows before they are sorted or shuffled.
func Sequence[T int | int32 | uint16 | ~uint32 | uint64](n int) []T {
	x := make([]T, n)
	for i := range x {
		x[i] = T(i)
	}
	return x
}

// Consecutive returns the numbers from lo up to hi, in the memory of dst if that has the capacity.
func Consecutive[T int | int64 | uint32](dst []uint32, lo, hi T) []uint32 {
	dst = Resize(dst, int(hi-lo))
	for i := range dst {
		dst[i] = uint32(lo) + uint32(i)
	}
	return dst
}

// AppendSetBits appends the numbers that are in a bitmap, ascending. Its lowest bit stands for the number first.
func AppendSetBits(dst []uint32, words []uint64, first uint32) []uint32 {
	for w, word := range words {
		for ; word != 0; word &= word - 1 {
			dst = append(dst, first+64*uint32(w)+uint32(bits.TrailingZeros64(word)))
		}
	}
	return dst
}

// Map returns a new slice with f of each element, in order. It returns nil if there are none.
func Map[From, To any](x []From, f func(From) To) []To {
	results := slices.Grow([]To(nil), len(x))
	for _, element := range x {
		results = append(results, f(element))
	}
	return results
}

// Strings returns each element as fmt.Sprint formats it.
func Strings[T any](x []T) []string {
	return Map(x, func(element T) string { return fmt.Sprint(element) })
}

// View returns the memory of a slice as elements of another type, in the byte order of the machine. Neither type may
// contain pointers. It returns nil if the memory is too small for one element.
func View[To, From any](x []From) []To {
	var to To
	var from From
	n := uintptr(len(x)) * unsafe.Sizeof(from) / unsafe.Sizeof(to)
	if n == 0 {
		return nil
	}
	return unsafe.Slice((*To)(unsafe.Pointer(&x[0])), n)
}

// Fill sets all elements of x to a value.
func Fill[T any](x []T, value T) {
	for i := range x {
		x[i] = value
	}
}

// Gather returns the values at some positions, in the memory of dst if that has the capacity.
func Gather[T any, Position int | uint16](dst, values []T, positions []Position) []T {
	dst = Resize(dst, len(positions))
	for i, at := range positions {
		dst[i] = values[at]
	}
	return dst
}

// Ascending reports whether x is sorted and has no duplicates.
func Ascending[T uint32 | string](x []T) bool {
	for i := 1; i < len(x); i++ {
		if x[i-1] >= x[i] {
			return false
		}
	}
	return true
}
