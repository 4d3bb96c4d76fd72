package gunzip

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
)

const (
	historyBytes = 32 << 10 // the farthest distance that a match may refer back
	windowBytes  = historyBytes + 96<<10
	overshoot    = 258 + 16 // room past the window for the longest match, which is copied in whole words
)

var (
	errBlockHeader = errors.New("a block has an invalid header")
	errSymbol      = errors.New("a block has an invalid code or distance")
)

var le = binary.LittleEndian

// inflater decodes DEFLATE data that is followed by at least 8 bytes, as it is in a gzip member.
type inflater struct {
	in   *bufio.Reader
	used uint // how many bits of the next byte of in are already consumed

	last   bool // the current block is the last one
	coded  bool // a block with Huffman codes is being decoded
	fixed  bool // codes are the fixed ones
	stored int  // bytes that are left of a stored block
	codes  blockCodes

	size   int // of the output in window
	window [windowBytes + overshoot]byte
}

func (f *inflater) reset() { f.last, f.size = false, 0 }

func (f *inflater) done() bool { return f.last && !f.coded && f.stored == 0 }

// next returns some more output, which is valid until the next call.
func (f *inflater) next() (output []byte, err error) {
	if f.size >= windowBytes {
		f.size = copy(f.window[:], f.window[f.size-historyBytes:f.size])
	}
	begin := f.size
	for err == nil && f.size < windowBytes && !f.done() {
		var in []byte
		switch in, err = f.peek(); {
		case err != nil:
		case f.coded:
			err = f.decode(in)
		case f.stored > 0:
			n := copy(f.window[f.size:windowBytes], in[:min(len(in), f.stored)])
			f.size, f.stored = f.size+n, f.stored-n
			f.skip(8 * uint(n))
		default:
			err = f.beginBlock(le.Uint64(in) >> f.used)
		}
	}
	return f.window[begin:f.size], err
}

// peek returns the input that is buffered: at least 8 bytes.
func (f *inflater) peek() ([]byte, error) {
	if _, err := f.in.Peek(8); err == io.EOF {
		return nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, err
	}
	return f.in.Peek(f.in.Buffered())
}

// word returns at least the next 57 bits.
func (f *inflater) word() (uint64, error) {
	in, err := f.peek()
	if err != nil {
		return 0, err
	}
	return le.Uint64(in) >> f.used, nil
}

// skip consumes bits that are buffered.
func (f *inflater) skip(bits uint) {
	_, _ = f.in.Discard(int((f.used + bits) / 8))
	f.used = (f.used + bits) % 8
}

// align skips to the beginning of a byte.
func (f *inflater) align() { f.skip(-f.used % 8) }

// beginBlock reads the header of a block, which begins with word.
func (f *inflater) beginBlock(word uint64) error {
	f.last = word&1 == 1
	switch word >> 1 & 3 {
	case 0:
		before := 3 + -(f.used+3)%8
		size, complement := uint16(word>>before), uint16(word>>before>>16)
		if f.skip(before + 32); size != ^complement {
			return errBlockHeader
		}
		f.stored = int(size)
		return nil
	case 1:
		if f.skip(3); !f.fixed {
			f.codes = *fixedCodes()
		}
		f.coded, f.fixed = true, true
		return nil
	case 2:
		f.skip(17)
		f.coded, f.fixed = true, false
		return f.readCodes(257+int(word>>3&31), 1+int(word>>8&31), 4+int(word>>13&15))
	}
	return errBlockHeader
}

// lengthOrder is the order in which a block has the lengths of the code for code lengths.
var lengthOrder = [19]byte{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}

// readCodes reads the codes of a block, given the number of symbols of the three alphabets.
func (f *inflater) readCodes(literals, distances, lengthSymbols int) error {
	word, err := f.word()
	if err != nil {
		return err
	}
	var lengths [literalSymbols + distanceSymbols]byte
	for i, symbol := range lengthOrder[:lengthSymbols] {
		lengths[symbol] = byte(word >> (3 * i) & 7)
	}
	f.skip(3 * uint(lengthSymbols))
	c := &f.codes
	if literals > literalSymbols || distances > distanceSymbols || !c.distances.build(lengths[:len(lengthOrder)], lengthEntries) {
		return errBlockHeader
	}
	if err := f.readLengths(lengths[:literals+distances], &c.distances); err != nil {
		return err
	}
	if !c.literals.build(lengths[:literals], literalEntries) || !c.distances.build(lengths[literals:][:distances], distanceEntries) {
		return errBlockHeader
	}
	return nil
}

// readLengths reads run-length encoded code lengths.
func (f *inflater) readLengths(lengths []byte, code *huffmanCode) error {
	for i := 0; i < len(lengths); {
		word, err := f.word()
		if err != nil {
			return err
		}
		e := code.table[word%(1<<tableBits)]
		length, run, extra := byte(e>>16), 1, uint(0)
		switch word >>= e.bits(); {
		case e&isSpecial != 0 || length == 16 && i == 0:
			return errBlockHeader
		case length == 16:
			length, run, extra = lengths[i-1], 3+int(word&3), 2
		case length == 17:
			length, run, extra = 0, 3+int(word&7), 3
		case length == 18:
			length, run, extra = 0, 11+int(word&127), 7
		}
		if f.skip(e.bits() + extra); run > len(lengths)-i {
			return errBlockHeader
		}
		for end := i + run; i < end; i++ {
			lengths[i] = length
		}
	}
	return nil
}

// decode decodes the symbols of a block until it ends, the window is full, or in is nearly used up.
// It is one function so that its state stays in registers.
func (f *inflater) decode(in []byte) error {
	// word is the bit buffer. Its lowest have bits are the unconsumed ones of in[:at]. Higher bits may already hold the
	// input that follows.
	word, have, at, size := le.Uint64(in)>>f.used, 56-f.used, 7, f.size
	for {
		e := f.codes.literals.table[word%(1<<tableBits)]
		if e&isSpecial != 0 {
			if e == longCode {
				e = f.codes.literals.search(word)
			}
			if e&isSpecial != 0 {
				f.size, f.coded = size, false
				if e>>16 != endOfBlock>>16 {
					return errSymbol
				}
				f.skip(8*uint(at) - have + e.bits() - f.used)
				return nil
			}
		}
		if e&isLiteral != 0 {
			f.window[size] = byte(e >> 16)
			word, have, size = word>>e.bits(), have-e.bits(), size+1
		} else { // a match has at most 48 bits
			end := size + e.value(word)
			word, have = word>>e.bits(), have-e.bits()
			if e = f.codes.distances.table[word%(1<<tableBits)]; e == longCode {
				e = f.codes.distances.search(word)
			}
			from := size - e.value(word)
			if word, have = word>>e.bits(), have-e.bits(); e&isSpecial != 0 || from < 0 {
				return errSymbol
			}
			if size-from < 16 {
				for ; size < end; size, from = size+1, from+1 {
					f.window[size] = f.window[from]
				}
			}
			for ; size < end; size, from = size+16, from+16 {
				*(*[16]byte)(f.window[size : size+16]) = [16]byte(f.window[from : from+16])
			}
			size = end
		}
		if size >= windowBytes || at+8 > len(in) {
			f.size = size
			f.skip(8*uint(at) - have - f.used)
			return nil
		}
		word |= le.Uint64(in[at:at+8]) << (have & 63)
		at, have = at+int((63-have)>>3), have|56
	}
}
