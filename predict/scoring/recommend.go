package scoring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
	"parley/predict/offline"
	"parley/predict/recommend"
)

// Recommend has the options of parley recommend. Its dataset is a list of users or a history of events. Without one it
// is for all users of the model, for Users, or for Like.
type Recommend struct {
	Top     int
	History bool
	// AddsHistory says that the history's events come on top of those of the training data.
	AddsHistory bool     `json:",omitempty"`
	Like        []byte   // an item
	Users       []string `json:",omitempty"` // in place of a dataset
	// IncludeSeen lets users get the items that they have had.
	IncludeSeen bool `json:",omitempty"`
	// Candidates is a bitmap of the items that may be recommended, or nil for all. Their ids would not fit into a job.
	Candidates []byte
}

// SetCandidates sets Candidates to some ids, and returns how many of them the model has.
func (o *Recommend) SetCandidates(m *recommend.Model, ids *dictionary.Dictionary) (known int) {
	o.Candidates, known = bitmapOf(m, ids)
	return known
}

// Exclude removes some ids from Candidates, and returns how many of them the model has.
func (o *Recommend) Exclude(m *recommend.Model, ids *dictionary.Dictionary) (known int) {
	excluded, known := bitmapOf(m, ids)
	if o.Candidates == nil {
		o.Candidates = bytes.Repeat([]byte{0xff}, len(excluded))
	}
	for i, bits := range excluded {
		o.Candidates[i] &^= bits
	}
	return known
}

// bitmapOf returns the bitmap of some items, and how many of their ids the model has.
func bitmapOf(m *recommend.Model, ids *dictionary.Dictionary) (bitmap []byte, known int) {
	bitmap = make([]byte, m.Items.Len()/8+1)
	for i := range ids.Len() {
		if item := m.Items.Find(m.ID(ids.Key(i))); item >= 0 {
			bitmap[item/8] |= 1 << (item % 8)
			known++
		}
	}
	return bitmap, known
}

// candidates returns the items of Candidates, as recommend.Model.Among takes them.
func (o *Recommend) candidates(m *recommend.Model) []uint32 {
	if o.Candidates == nil {
		return nil
	}
	items := []uint32{} // nil would stand for all
	for item := range min(m.Items.Len(), 8*len(o.Candidates)) {
		if o.Candidates[item/8]>>(item%8)&1 != 0 {
			items = append(items, uint32(item))
		}
	}
	return items
}

// idList is the users of a model, or those of the input.
type idList interface {
	Len() int
	Key(i int) []byte
}

// recommender is the producer of recommendations. Its input rows are users.
type recommender struct {
	Options
	model   *recommend.Model
	users   idList
	history offline.Events     // with Recommend.History
	similar []recommend.Scored // with Recommend.Like
}

func newRecommender(ctx context.Context, d *offline.Dataset, m *recommend.Model, o Options) (r *recommender, err error) {
	r = &recommender{Options: o, model: m.Among(o.Recommend.candidates(m)).IncludingSeen(o.Recommend.IncludeSeen), users: m.Users}
	switch {
	case o.Recommend.Like != nil:
		r.users = dictionary.Of([]string{""})
		r.similar, err = r.model.Like(o.Recommend.Like, o.Recommend.Top)
	case o.Recommend.Users != nil:
		listed := new(dictionary.Dictionary)
		for _, id := range o.Recommend.Users {
			listed.Add([]byte(id))
		}
		r.users = listed
	case d != nil && o.Recommend.History:
		err = r.readHistory(ctx, d)
	case d != nil:
		r.users, err = d.ReadIDs(ctx, m.Users)
	}
	if err == nil && r.users.Len() == 0 {
		err = param.Errorf(param.Invalid, "the input has no users: give at least one")
	}
	return r, err
}

func (r *recommender) readHistory(ctx context.Context, d *offline.Dataset) error {
	if r.MaxBadRows != nil {
		d.MaxBadRows = *r.MaxBadRows
	}
	e, err := d.ReadEvents(ctx, r.model)
	if err != nil {
		return err
	}
	if e.UnknownItems > 0 {
		e.Warnings = append(e.Warnings, fmt.Sprintf("the events of %d items that the model does not know were ignored", e.UnknownItems))
	}
	if name := r.model.Weight; name != "" && !slices.Contains(d.Data().Schema().Columns(), name) {
		e.Warnings = append(e.Warnings, fmt.Sprintf("the history has no column %s, which is the weight in the training data: "+
			"all events have weight 1", table.Quote(name)))
	}
	rules := &recommend.Rules{AddsEvents: r.Recommend.AddsHistory}
	for i := range e.Requests {
		e.Requests[i].Rules = rules
	}
	r.history, r.users = *e, &e.Users
	return nil
}

// batchUsers is the number of users that are ranked at once.
const batchUsers = 256

// units divides the users into chunks, as scorer.chunkRows does with rows.
func (r *recommender) units() []offline.Unit {
	most := max(1, maxChunkRows/min(r.Recommend.Top, r.model.Items.Len()))
	return offline.Units(int64(r.users.Len()), int64(min(most, max(4*batchUsers, r.users.Len()/16))))
}

func (r *recommender) guess(context.Context) (evidence, error) { return evidence{}, nil }
func (r *recommender) sameColumns(_, _ evidence) bool          { return true }

func (r *recommender) fields(evidence) []columnar.Field { return recommendFields() }

func recommendFields() []columnar.Field {
	return []columnar.Field{field("user", stringType), field("item", stringType),
		field("rank", columnar.Type{ID: columnar.IntType, Bits: 64}), field("score", float32Type)}
}

func (r *recommender) encode(ctx context.Context, e evidence, u offline.Unit) (*chunk, error) {
	var out bytes.Buffer
	w, err := r.newTableWriter(&out, r.fields(e))
	if err != nil {
		return nil, err
	}
	c := new(chunk)
	rows := &table.Batch{Columns: []table.Column{{Kind: table.Text}, {Kind: table.Text}, {Kind: table.Number}, {Kind: table.Number}}}
	for first, end := int(u.First), int(u.First+u.Rows); first < end && err == nil; first += batchUsers {
		lists, cold := r.rank(first, min(first+batchUsers, end))
		r.fill(rows, first, lists)
		c.Cold += int64(cold)
		c.Added += int64(rows.Rows - len(lists))
		err = errors.Join(w.Table(rows), context.Cause(ctx))
	}
	err = errors.Join(err, w.Close())
	c.data = out.Bytes()
	return c, err
}

// rank is recommend.Model.Recommend for the users from first up to end.
func (r *recommender) rank(first, end int) (lists [][]recommend.Scored, cold int) {
	switch {
	case r.Recommend.Like != nil:
		return [][]recommend.Scored{r.similar}, 0
	case r.history.Requests != nil:
		return r.model.Recommend(r.history.Requests[first:end], r.Recommend.Top)
	}
	requests := make([]recommend.Request, end-first)
	for i := range requests {
		requests[i].User = r.model.Users.Find(r.model.ID(r.users.Key(first + i)))
	}
	return r.model.Recommend(requests, r.Recommend.Top)
}

// fill sets rows to the lists of the users from first on.
func (r *recommender) fill(rows *table.Batch, first int, lists [][]recommend.Scored) {
	for i := range rows.Columns {
		rows.Columns[i].Clear()
	}
	users, items, ranks, scores := &rows.Columns[0], &rows.Columns[1], &rows.Columns[2], &rows.Columns[3]
	for i, list := range lists {
		for rank, best := range list {
			if r.Recommend.Like != nil {
				users.AddMissing()
			} else {
				users.AddText(r.users.Key(first + i))
			}
			items.AddText(r.model.Items.Key(int(best.Item)))
			ranks.AddNumber(float64(rank + 1))
			scores.AddNumber(float64(best.Score))
		}
	}
	rows.Rows = len(ranks.Numbers)
}

func (r *recommender) merge(sum *summary, next summary) error {
	sum.Added += next.Added
	sum.Cold += next.Cold
	return nil
}

func (r *recommender) result(sum summary) *Result {
	warnings := append([]string{}, r.history.Warnings...)
	if sum.Cold > 0 {
		warnings = append(warnings, fmt.Sprintf("%d of %d users are unknown or have no item that the model has learned: "+
			"they get the most popular items", sum.Cold, r.users.Len()))
	}
	return &Result{Rows: int64(r.users.Len()) + sum.Added, BadRows: r.history.Bad, Warnings: warnings}
}
