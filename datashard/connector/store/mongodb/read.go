package mongodb

import (
	"context"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"parley/datashard/connector/store"
	"parley/internal/rows/table"
)

// Read implements [store.Table].
func (t *Table) Read(ctx context.Context, part int, each func(*table.Batch) error) error {
	ctx, s, err := t.session(ctx)
	if err != nil {
		return err
	}
	defer s.EndSession(context.WithoutCancel(ctx))
	r := documentReader{t: t, to: store.NewBuilder(t.Schema().Fields, each), row: make([]bson.RawValue, len(t.columns))}
	if err := t.each(ctx, t.parts[part], 0, r.document); err != nil {
		return err
	}
	return r.to.Flush()
}

// each calls do for the documents in a range, or for the first limit of them if limit is not 0.
func (t *Table) each(ctx context.Context, in idRange, limit int64, do func(bson.Raw) error) error {
	c, err := t.open(ctx, in, limit)
	if err != nil {
		return t.wrapError("reading", err)
	}
	defer c.Close(context.WithoutCancel(ctx))
	for {
		next, cancel := ctx, context.CancelFunc(func() {})
		if c.RemainingBatchLength() == 0 { // Next will contact the server
			next, cancel = context.WithTimeout(ctx, responseTimeout)
		}
		ok := c.Next(next)
		cancel()
		if !ok {
			if err := c.Err(); err != nil {
				return t.wrapError("reading", err)
			}
			return nil
		}
		if err := do(c.Current); err != nil {
			return err
		}
	}
}

// open asks for documents, in the order of _id if there is an index for that.
func (t *Table) open(ctx context.Context, in idRange, limit int64) (*mongo.Cursor, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	by := t.order
	if t.indexed {
		by = "_id"
	}
	sort := bson.D{{Key: by, Value: 1}}
	if t.pipeline != nil {
		stages := append([]bson.D{}, t.pipeline...)
		if by != "" {
			stages = append(stages, bson.D{{Key: "$sort", Value: sort}})
		}
		if limit > 0 {
			stages = append(stages, bson.D{{Key: "$limit", Value: limit}})
		}
		return t.database.Collection(t.name).Aggregate(ctx, stages, options.Aggregate().SetAllowDiskUse(true))
	}
	o := options.Find().SetLimit(limit)
	if by != "" {
		o.SetSort(sort).SetAllowDiskUse(true)
	}
	if t.fetch != nil {
		o.SetProjection(t.fetch)
	}
	// Conditions such as $gte would leave out documents whose _id is of another type. These bounds
	// do not.
	if !in.from.IsZero() {
		o.SetMin(bson.D{{Key: "_id", Value: in.from}})
	}
	if !in.to.IsZero() {
		o.SetMax(bson.D{{Key: "_id", Value: in.to}})
	}
	if !in.from.IsZero() || !in.to.IsZero() {
		o.SetHint(bson.D{{Key: "_id", Value: 1}})
	}
	filter := append(bson.D{}, t.filter...) // the driver rejects nil
	return t.database.Collection(t.name).Find(ctx, filter, o)
}

// documentReader converts documents to rows.
type documentReader struct {
	t      *Table
	to     *store.Builder
	walk   fieldWalker
	row    []bson.RawValue
	text   []byte
	rows   int
	before string // the cell of order in the last row
}

func (r *documentReader) document(d bson.Raw) error {
	clear(r.row)
	if err := r.walk.document(d, func(name []byte, v bson.RawValue) error {
		i, ok := r.t.place[string(name)]
		switch {
		case ok && !r.row[i].IsZero():
			return r.t.invalid("the document with _id %s has two fields named %s: rename one in a query with $project", d.Lookup("_id"), table.Quote(name))
		case ok:
			r.row[i] = v
		case r.t.all:
			return r.t.invalid("the field %s first appears in the document with _id %s, after the %d from which the columns were inferred: list the columns that you want in select; the others are %s", table.Quote(name), d.Lookup("_id"), inferenceDocuments, store.List(r.t.columns))
		}
		return nil
	}); err != nil {
		return err
	}
	if r.t.order != "" && !r.t.indexed {
		if err := r.inOrder(d); err != nil {
			return err
		}
	}
	for i, v := range r.row {
		var ok bool
		if r.text, ok = appendText(r.text[:0], v); ok {
			r.to.Text(i, r.text)
		} else {
			r.to.Missing(i)
		}
	}
	r.rows++
	return r.to.EndRow()
}

// inOrder fails if a document has the same value in the sort field as the previous one, since their order would be
// ambiguous.
func (r *documentReader) inOrder(d bson.Raw) error {
	var here string
	if err := r.walk.document(d, func(name []byte, v bson.RawValue) error {
		if string(name) == r.t.order {
			text, _ := appendText(nil, v)
			here = string(text)
			if v.Type == bson.TypeString {
				here = `"` + here
			}
		}
		return nil
	}); err != nil {
		return err
	}
	if r.rows > 0 && here == r.before {
		return r.t.invalid("order: several documents have the same %s, or none, so their order is ambiguous: name a field with unique values, such as _id", table.Quote(r.t.order))
	}
	r.before = here
	return nil
}
