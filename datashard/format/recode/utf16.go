package recode

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// ByteOrderMark is that of UTF-8, with which some programs begin a file.
var ByteOrderMark = []byte("\xEF\xBB\xBF")

// UTF16ByteOrder returns the order of the bytes of UTF-16 text, nil for other text. Without a byte
// order mark, every second byte of western text is 0.
func UTF16ByteOrder(head []byte) binary.ByteOrder {
	switch {
	case bytes.HasPrefix(head, []byte("\xFF\xFE")) && !bytes.HasPrefix(head, []byte("\xFF\xFE\x00\x00")): // which is UTF-32
		return binary.LittleEndian
	case bytes.HasPrefix(head, []byte("\xFE\xFF")):
		return binary.BigEndian
	}
	head = head[:min(len(head), 1000)&^1]
	var zeros [2]int
	for i, c := range head {
		if c == 0 {
			zeros[i%2]++
		}
	}
	switch {
	case len(head) < 4:
	case zeros[0] == 0 && 4*zeros[1] > len(head):
		return binary.LittleEndian
	case zeros[1] == 0 && 4*zeros[0] > len(head):
		return binary.BigEndian
	}
	return nil
}

// FromUTF16 copies text without its byte order mark.
func FromUTF16(to *bufio.Writer, from *bufio.Reader, order binary.ByteOrder) error {
	var pair [2]byte
	var first rune // of a surrogate pair, 0 for none
	for begin := true; ; begin = false {
		_, err := io.ReadFull(from, pair[:])
		r := rune(order.Uint16(pair[:]))
		if err != nil {
			r = utf8.RuneError
		}
		if errors.Is(err, io.EOF) && first == 0 {
			return nil
		}
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		if first != 0 {
			if both := utf16.DecodeRune(first, r); both != utf8.RuneError {
				r = both
			} else {
				_, _ = to.WriteRune(utf8.RuneError) // Flush returns the errors
			}
			first = 0
		}
		switch {
		case err != nil:
			_, err = to.WriteRune(r)
			return err
		case 0xD800 <= r && r < 0xDC00:
			first = r
		case !begin || r != '\uFEFF':
			if _, err := to.WriteRune(r); err != nil {
				return err
			}
		}
	}
}
