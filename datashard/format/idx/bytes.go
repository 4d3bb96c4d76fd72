package idx

import (
	"encoding/binary"
	"slices"
	"strconv"
)

// shortText packs a string of up to seven bytes into a word: the first byte in the lowest bits, and the length in the
// highest byte.
type shortText uint64

// maxTabledID is the largest id that fits a shortText between a space and a colon.
const maxTabledID = 99_999

func newShortText(s string) shortText {
	b := [8]byte{7: byte(len(s))}
	copy(b[:], s)
	return shortText(binary.LittleEndian.Uint64(b[:]))
}

// put writes the text to dst[at:], and returns the index after it. It always overwrites eight bytes.
func (t shortText) put(dst []byte, at int) int {
	binary.LittleEndian.PutUint64(dst[at:at+8], uint64(t))
	return at + int(t>>56)
}

var byteTexts = func() (texts [256]shortText) {
	for i := range texts {
		texts[i] = newShortText(strconv.Itoa(i))
	}
	return texts
}()

// appendBytes is a faster appendElements for unsigned bytes, the usual type of images. It looks up the text of ids and
// values in tables instead of formatting them.
func (c *converter) appendBytes(elements []byte, id int64) {
	for i := len(c.ids); i < int(id)+len(elements); i++ {
		c.ids = append(c.ids, newShortText(" "+strconv.Itoa(i)+":"))
	}
	out, at, ids := slices.Grow(c.out, 10*len(elements)+8), len(c.out), c.ids[id:][:len(elements)]
	out = out[:cap(out)]
	for i, x := range elements {
		if x != 0 {
			at = byteTexts[x].put(out, ids[i].put(out, at))
		}
	}
	c.out = out[:at]
}
