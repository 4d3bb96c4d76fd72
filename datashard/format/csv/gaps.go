package csv

// Gaps describes the lines of a text that have only separators, and so are no rows. Spreadsheets write them below a
// table, but pandas writes a row of missing values in the same way.
type Gaps struct {
	First    int64 `json:",omitempty"` // the first of these lines, from 1; 0 if there is none
	Followed bool  `json:",omitempty"` // a row comes after it
}

// Add adds the gaps of a later text, which has so many rows, and so many lines before it.
func (g *Gaps) Add(next Gaps, rows, before int64) {
	if g.First > 0 {
		g.Followed = g.Followed || rows > 0
	} else if next.First > 0 {
		*g = Gaps{First: before + next.First, Followed: next.Followed}
	}
}
