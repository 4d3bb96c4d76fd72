package feature

import (
	"bytes"
	"slices"
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

func (d *IDDictionary) prepare() {
	values := d.Values
	d.index = sync.OnceValue(func() *dictionary.Frozen {
		index := values.list().Freeze()
		index.ExpectLookups()
		return index
	})
}

// RowsIn returns, for each row of a table, the row of the same id in an earlier model, or -1. Both must have the table.
func (t *Transform) RowsIn(earlier *Transform, table string) []int32 {
	idsOf := func(of *Transform) *dictionary.List {
		hasTable := func(d IDDictionary) bool { return slices.Contains(d.Tables, table) }
		return of.def.Dictionaries[slices.IndexFunc(of.def.Dictionaries, hasTable)].Values.list()
	}
	ids, known := idsOf(t), idsOf(earlier)
	rows := append(make([]int32, 0, usermodel.FirstIDRow+ids.Len()), usermodel.PaddingRow, usermodel.UnseenRow)
	at := 0 // both lists ascend
	for i := range ids.Len() {
		for at < known.Len() && bytes.Compare(known.Key(at), ids.Key(i)) < 0 {
			at++
		}
		row := int32(-1)
		if at < known.Len() && bytes.Equal(known.Key(at), ids.Key(i)) {
			row = int32(usermodel.FirstIDRow + at)
		}
		rows = append(rows, row)
	}
	return rows
}

// IDAt returns the id that has a row of a dictionary's tables. The row must be usermodel.FirstIDRow or a later one.
func (t *Transform) IDAt(dictionary int, row uint32) []byte {
	return t.def.Dictionaries[dictionary].Values.list().Key(int(row - usermodel.FirstIDRow))
}

// IDKeys are the ids of a column of a batch, spelled as those of Events. A missing id is empty.
//
// A column of single ids has a key for each row. If it is dictionary-encoded, it has one for each value instead, and
// codes. The keys of the list in row i are those from Starts[i] to Starts[i+1].
type IDKeys struct {
	Keys   dictionary.Keys
	Codes  []uint16 // by row: the position of its key, if the column is dictionary-encoded; else nil
	Starts []int32  // empty unless the column has lists
	text   []byte   // the memory of keys that are not in the batch as they are
}

func (k *IDKeys) add(id []byte) {
	k.Keys.Start = append(k.Keys.Start, uint32(len(k.text)))
	k.text = append(k.text, id...)
	k.Keys.End = append(k.Keys.End, uint32(len(k.text)))
	k.Keys.Text = k.text
}

func (k *IDKeys) reset() {
	k.Keys = dictionary.Keys{Start: k.Keys.Start[:0], End: k.Keys.End[:0]}
	k.text, k.Starts = k.text[:0], k.Starts[:0]
}

// readSingles sets k to a column with one id in each row.
func (k *IDKeys) readSingles(in *Parser, column int) {
	values, codes := in.ValuesOf(column)
	c, n := values.Column(column), values.Batch.Rows
	k.reset()
	k.Codes = codes
	starts, ends := buffer.Resize(k.Keys.Start, n), buffer.Resize(k.Keys.End, n)
	k.Keys.Start, k.Keys.End = starts, ends
	if c.Kind == table.Text {
		k.Keys.Text = c.Text
		for i := range n {
			starts[i], ends[i] = 0, 0
			if !c.IsMissing(i) {
				starts[i], ends[i] = c.Start[i], c.Start[i]+uint32(len(cell.TrimZeroFraction(c.Cell(i))))
			}
		}
		return
	}
	for i := range n {
		starts[i] = uint32(len(k.text))
		if c.Kind != table.Number || c.Numbers[i] == c.Numbers[i] { // NaN is missing
			k.text = c.AppendText(k.text, i)
		}
		ends[i] = uint32(len(k.text))
	}
	k.Keys.Text = k.text
}

// readIDLists collects the ids of a column of lists, without those that its length cuts off.
func (e *WordEncoder) readIDLists(in *Parser, c *InputColumn) {
	k := &c.IDs
	k.reset()
	k.Starts = append(k.Starts, 0)
	for row := range in.Batch.Rows {
		for i := e.readList(in, c, row); i < e.List.Len(); i++ {
			k.add(cell.TrimZeroFraction(e.Element(in, i)))
		}
		k.Starts = append(k.Starts, int32(len(k.Keys.Start)))
	}
}

// lookUpIDs sets the words of a column of ids.
func (e *WordEncoder) lookUpIDs(in *Parser, c *InputColumn, d *IDDictionary) {
	k := &c.IDs
	in.ids = d.index().FindAll(in.ids, &k.Keys)
	rows := in.ids
	for i := range rows {
		rows[i] += usermodel.FirstIDRow // -1 becomes UnseenRow
		if id := k.Keys.Text[k.Keys.Start[i]:k.Keys.End[i]]; len(id) == 0 || d.ZeroPads && string(id) == PaddingID {
			rows[i] = usermodel.PaddingRow
		}
	}
	switch {
	case c.List:
		for row := range in.Batch.Rows {
			list := buffer.View[uint32](rows[k.Starts[row]:k.Starts[row+1]])
			copy(e.at(c, row)[c.Length-len(list):], list)
		}
	case k.Codes != nil:
		for row, code := range k.Codes {
			e.Words[row*e.width+c.word] = uint32(rows[code])
		}
	default:
		for row, id := range rows {
			e.Words[row*e.width+c.word] = uint32(id)
		}
	}
}
