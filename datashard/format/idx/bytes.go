package idx

import (
	"encoding/binary"
	"slices"
	"strconv"
)

// shortText is up to seven bytes, the first in the lowest bits, with their number in the highest byte.
type shortText uint64

// maxTabledID is the largest id that fits a shortText between a space and a colon.
const maxTabledID = 99_999

func newShortText(s string) shortText {
	b := [8]byte{7: byte(len(s))}
	copy(b[:], s)
	return shortText(binary.LittleEndian.Uint64(b[:]))
}

// put writes eight bytes at a position, and returns the end of the text.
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

// appendBytes is appendElements for unsigned bytes, which images usually are. It takes all text from tables.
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
