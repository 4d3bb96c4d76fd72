package fitting

import (
	"slices"
	"strconv"

	"github.com/twmb/murmur3"

	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// maxUnique is the number of rows up to which uniqueness is checked.
const maxUnique = 50_000_000

// uniquenessCheck collects the cells of the column of data.quality.unique, in 8 bytes each. Integers and short texts
// are stored as they are, so that messages can show them. Others are hashed: among 50 million, the probability of a
// collision is 1 in 3,700.
type uniquenessCheck struct {
	codes    []uint64
	overflow bool
}

// The upper bits of a code say what it is.
const (
	shortCode = iota << 62 // up to 7 bytes, the length above them
	wholeCode              // an integer of up to 18 digits
	hashCode
)

const maxCoded = 7

func codeOf(text []byte) uint64 {
	if len(text) <= maxCoded {
		code := uint64(len(text)) << 56
		for i, c := range text {
			code |= uint64(c) << (8 * i)
		}
		return code
	}
	if len(text) <= 18 && text[0] != '0' {
		if v, ok := cell.Digits(text, 0, len(text)); ok {
			return wholeCode | uint64(v)
		}
	}
	return hashCode | murmur3.Sum64(text)>>2
}

// textOf returns the cell of a code for a message.
func textOf(code uint64) string {
	switch code &^ (1<<62 - 1) {
	case shortCode:
		cell := make([]byte, min(maxCoded, code>>56))
		for i := range cell {
			cell[i] = byte(code >> (8 * i))
		}
		return table.Quote(cell)
	case wholeCode:
		return strconv.FormatUint(code&(1<<62-1), 10)
	}
	return "a long value"
}

func (u *uniquenessCheck) add(cell []byte) {
	if u.overflow {
		return
	}
	u.codes = append(u.codes, codeOf(cell))
	u.bound()
}

func (u *uniquenessCheck) bound() {
	if len(u.codes) > maxUnique {
		u.overflow, u.codes = true, nil
	}
}

func (u *uniquenessCheck) merge(v *uniquenessCheck) {
	u.overflow = u.overflow || v.overflow
	if u.overflow {
		u.codes = nil
		return
	}
	u.codes = append(u.codes, v.codes...)
	u.bound()
}

// repeats returns the number of rows that repeat an earlier value, and one such value with its count.
func (u *uniquenessCheck) repeats() (rows int64, example uint64, times int64) {
	slices.Sort(u.codes)
	for i := 1; i < len(u.codes); i++ {
		if u.codes[i] != u.codes[i-1] {
			continue
		}
		if rows == 0 {
			example, times = u.codes[i], 1
		}
		if u.codes[i] == example {
			times++
		}
		rows++
	}
	return rows, example, times
}
