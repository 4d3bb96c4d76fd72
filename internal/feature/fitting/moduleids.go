package fitting

import (
	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/dictionary"
	"parley/internal/usermodel"
)

// maxIDs bounds the ids that are counted for one dictionary. A dictionary.Frozen takes fewer than 2³¹.
const maxIDs = 1<<31 - 1 - usermodel.FirstIDRow

// idCounter counts the ids of a batch, and keeps its memory for the next one.
type idCounter struct {
	uses []int64 // by key: how many good rows have it
	used dictionary.Keys
}

// add counts the ids of the good rows.
func (n *idCounter) add(d *categoryCounts, k *feature.IDKeys, in *profile.Counter) {
	if d.full {
		return
	}
	n.countUses(k, in.Bad)
	starts, ends := buffer.Resize(n.used.Start, len(n.uses)), buffer.Resize(n.used.End, len(n.uses))
	used := 0
	for i, uses := range n.uses {
		starts[used], ends[used], n.uses[used] = k.Keys.Start[i], k.Keys.End[i], uses
		used += int(bit(uses > 0) & bit(starts[used] < ends[used]))
	}
	n.used = dictionary.Keys{Text: k.Keys.Text, Start: starts[:used], End: ends[:used]}
	in.IDs = d.names.AddAll(in.IDs, &n.used)
	for id := len(d.byID); id < d.names.Len(); id++ {
		if !d.admit(d.names.Key(id)) {
			return
		}
	}
	for i, id := range in.IDs {
		d.byID[id] += n.uses[i]
	}
}

func (n *idCounter) countUses(k *feature.IDKeys, bad []bool) {
	n.uses = buffer.Zeros(n.uses, len(k.Keys.Start))
	for row, isBad := range bad {
		switch {
		case isBad:
		case len(k.Starts) > 0:
			buffer.Fill(n.uses[k.Starts[row]:k.Starts[row+1]], 1)
		case k.Codes != nil:
			n.uses[k.Codes[row]]++
		default:
			n.uses[row] = 1
		}
	}
}
