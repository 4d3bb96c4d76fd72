package batch

import "math"

// The row of an event has one nonzero, whose column is the item and whose value is the weight. Its label is the float32
// that lies as many steps above 1 as the user's index says, since indices above 2^24 have no exact float32.
const firstUserBits = 0x3f800000

// AppendEvent appends the row of an event. user and item are -1 if they are unknown.
func (c *CSR) AppendEvent(user, item int, weight float32) {
	if len(c.Offsets) == 0 {
		c.Offsets = append(c.Offsets, 0)
	}
	c.Labels = append(c.Labels, math.Float32frombits(uint32(firstUserBits+user)))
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

// Event returns what AppendEvent has stored in a row. The weight of an unknown item is 0.
func (c *CSR) Event(row int) (user, item int, weight float32) {
	user = max(-1, int(math.Float32bits(c.Labels[row]))-firstUserBits)
	at := c.Offsets[row]
	if at == c.Offsets[row+1] {
		return user, -1, 0
	}
	return user, int(c.Columns[at]), c.Values[at]
}
