package batch

import (
	"hash/crc32"
	"math"
)

// An event (implicit feedback) is stored as a row with one nonzero, whose column is the item and whose value is the
// weight. The label holds the user as the float32 with the bits firstUserBits + index, since float32 cannot represent
// all integers above 2^24. An unknown item has column 0 and a negative value, whose magnitude encodes its UnknownID in
// the same way.
const firstUserBits = 0x3f800000

// UnknownID returns a negative number for an id that has no index. It is a hash, so that metrics can tell such ids apart.
func UnknownID(id []byte) int { return -2 - int(crc32.ChecksumIEEE(id)>>3) }

// AppendEvent appends the row of an event. An unknown user or item is -1, or its UnknownID.
func (c *CSR) AppendEvent(user, item int, weight float32) {
	if len(c.Offsets) == 0 {
		c.Offsets = append(c.Offsets, 0)
	}
	c.Labels = append(c.Labels, math.Float32frombits(uint32(firstUserBits+user)))
	if item < -1 {
		item, weight = 0, -math.Float32frombits(uint32(firstUserBits+item))
	}
	if item >= 0 {
		c.Columns = append(c.Columns, uint32(item))
		c.Values = append(c.Values, weight)
	}
	c.Offsets = append(c.Offsets, uint32(len(c.Columns)))
}

// AppendNoEvent appends a row that is no event, such as a bad one. Its label is 0.
func (c *CSR) AppendNoEvent() { c.AppendEvent(-firstUserBits, -1, 0) }

// IsEvent reports whether a row is an event, even one whose user and item are unknown.
func (c *CSR) IsEvent(row int) bool { return c.Labels[row] != 0 }

// Event returns what AppendEvent has stored in a row, with -1 for unknown ids. The weight of an unknown item is 0.
func (c *CSR) Event(row int) (user, item int, weight float32) {
	user = max(-1, int(math.Float32bits(c.Labels[row]))-firstUserBits)
	at := c.Offsets[row]
	if at == c.Offsets[row+1] || c.Values[at] < 0 {
		return user, -1, 0
	}
	return user, int(c.Columns[at]), c.Values[at]
}

// EventCodes returns the user and the item of an event. Unknown ones are their UnknownID, which is above all indexes.
func (c *CSR) EventCodes(row int) (user, item uint32) {
	user, at := math.Float32bits(c.Labels[row])-firstUserBits, c.Offsets[row]
	if c.Values[at] < 0 {
		return user, math.Float32bits(-c.Values[at]) - firstUserBits
	}
	return user, c.Columns[at]
}
