package feature

import (
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// maxIDs bounds the ids that are counted for one dictionary. A dictionary.Frozen takes fewer than 2³¹.
const maxIDs = 1<<31 - 1 - usermodel.FirstIDRow

func (d *idDictionary) prepare() {
	values := d.Values
	d.index = sync.OnceValue(func() *dictionary.Frozen {
		index := values.list().Freeze()
		index.ExpectLookups()
		return index
	})
}

// idKeys are the ids of a column of a batch, spelled as those of Events. A missing id is empty.
//
// A column of single ids has a key for each row. If it is dictionary-encoded, it has one for each value instead, and codes.
// The keys of the list in row i are those from starts[i] to starts[i+1].
type idKeys struct {
	keys   dictionary.Keys
	codes  []uint16
	starts []int32
	text   []byte // the memory of keys that are not in the batch as they are
}

func (k *idKeys) add(id []byte) {
	k.keys.Start = append(k.keys.Start, uint32(len(k.text)))
	k.text = append(k.text, id...)
	k.keys.End = append(k.keys.End, uint32(len(k.text)))
	k.keys.Text = k.text
}

func (k *idKeys) reset() {
	k.keys = dictionary.Keys{Start: k.keys.Start[:0], End: k.keys.End[:0]}
	k.text, k.starts = k.text[:0], k.starts[:0]
}

// readSingles sets k to a column with one id in each row.
func (k *idKeys) readSingles(in *batchParser, column int) {
	values, codes := in.valuesOf(column)
	c, n := values.column(column), values.b.Rows
	k.reset()
	k.codes = codes
	starts, ends := buffer.Resize(k.keys.Start, n), buffer.Resize(k.keys.End, n)
	k.keys.Start, k.keys.End = starts, ends
	if c.Kind == table.Text {
		k.keys.Text = c.Text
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
	k.keys.Text = k.text
}

// readIDLists collects the ids of a column of lists, without those that its length cuts off.
func (e *wordEncoder) readIDLists(in *batchParser, c *inputColumn) {
	k := &c.ids
	k.reset()
	k.starts = append(k.starts, 0)
	for row := range in.b.Rows {
		for i := e.readList(in, c, row); i < e.list.Len(); i++ {
			k.add(cell.TrimZeroFraction(e.element(in, i)))
		}
		k.starts = append(k.starts, int32(len(k.keys.Start)))
	}
}

// lookUpIDs sets the words of a column of ids.
func (e *wordEncoder) lookUpIDs(in *batchParser, c *inputColumn, index *dictionary.Frozen) {
	k := &c.ids
	in.ids = index.FindAll(in.ids, &k.keys)
	rows := in.ids
	for i := range rows {
		rows[i] += usermodel.FirstIDRow // -1 becomes UnseenRow
		if k.keys.Start[i] == k.keys.End[i] {
			rows[i] = usermodel.PaddingRow
		}
	}
	switch {
	case c.List:
		for row := range in.b.Rows {
			list := buffer.View[uint32](rows[k.starts[row]:k.starts[row+1]])
			copy(e.at(c, row)[c.Length-len(list):], list)
		}
	case k.codes != nil:
		for row, code := range k.codes {
			e.words[row*e.width+c.word] = uint32(rows[code])
		}
	default:
		for row, id := range rows {
			e.words[row*e.width+c.word] = uint32(id)
		}
	}
}

// idCounter counts the ids of a batch, and keeps its memory for the next one.
type idCounter struct {
	uses []int64 // by key: how many good rows have it
	used dictionary.Keys
}

// add counts the ids of the good rows.
func (n *idCounter) add(d *categoryCounts, k *idKeys, in *batchParser) {
	if d.full {
		return
	}
	n.countUses(k, in.bad)
	starts, ends := buffer.Resize(n.used.Start, len(n.uses)), buffer.Resize(n.used.End, len(n.uses))
	used := 0
	for i, uses := range n.uses {
		starts[used], ends[used], n.uses[used] = k.keys.Start[i], k.keys.End[i], uses
		used += int(bit(uses > 0) & bit(starts[used] < ends[used]))
	}
	n.used = dictionary.Keys{Text: k.keys.Text, Start: starts[:used], End: ends[:used]}
	in.ids = d.names.AddAll(in.ids, &n.used)
	for id := len(d.byID); id < d.names.Len(); id++ {
		if !d.admit(d.names.Key(id)) {
			return
		}
	}
	for i, id := range in.ids {
		d.byID[id] += n.uses[i]
	}
}

func (n *idCounter) countUses(k *idKeys, bad []bool) {
	n.uses = buffer.Zeros(n.uses, len(k.keys.Start))
	for row, isBad := range bad {
		switch {
		case isBad:
		case len(k.starts) > 0:
			buffer.Fill(n.uses[k.starts[row]:k.starts[row+1]], 1)
		case k.codes != nil:
			n.uses[k.codes[row]]++
		default:
			n.uses[row] = 1
		}
	}
}
