package batch

import "strings"

// KeySet selects rows by their key, which is a row's group, or else the user of its event. It has the character '1' at
// each remainder modulo its length that it includes, and '0' at the others. An event of an unknown user has the key 0.
type KeySet string

// AllKeys includes every row.
const AllKeys KeySet = "1"

// All reports whether the set includes every row.
func (s KeySet) All() bool { return !strings.Contains(string(s), "0") }

func (s KeySet) has(key uint64) bool { return s[key%uint64(len(s))] == '1' }

// Selection has some or all of a run of consecutive rows. FirstRow and Folds are those of the whole run.
type Selection struct {
	*CSR
	Positions []uint32 // the position of each row in the run; may be nil if no row is left out
}

// Position returns the position of a row in its dataset, minus FirstRow.
func (s Selection) Position(row int) int {
	if s.Positions == nil {
		return row
	}
	return int(s.Positions[row])
}

// Select copies the wanted rows. The rows of other groups stay, without their nonzeros. The events of other users are
// left out, and unknown ids become -1.
func (c *CSR) Select(wanted KeySet) Selection {
	if c.Groups != nil {
		some := &CSR{Groups: c.Groups}
		some.Add(c, func(i int) bool { return wanted.has(c.Groups[i]) })
		return Selection{CSR: some}
	}
	some := Selection{CSR: &CSR{FirstRow: c.FirstRow, Folds: c.Folds, Offsets: []uint32{0}}}
	for i := range c.Rows() {
		if user, item, weight := c.Event(i); wanted.has(uint64(max(0, user))) {
			some.AppendEvent(user, item, weight)
			some.Positions = append(some.Positions, uint32(i))
		}
	}
	return some
}
