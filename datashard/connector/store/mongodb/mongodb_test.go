package mongodb

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

var opener = storetest.Opener(Open)

func TestParts(t *testing.T) {
	var documents []bson.D
	var want []string
	for i := range 100 {
		documents = append(documents, bson.D{{Key: "_id", Value: i}, {Key: "in", Value: bson.D{{Key: "x", Value: 2 * i}}}})
		want = append(want, fmt.Sprintf("%d|%d", i, 2*i))
	}
	for _, set := range []string{"", "rs"} {
		m := newMock(t, documents...)
		m.set = set
		for parts := 1; parts < 6; parts++ {
			x := opener.Open(t, store.Request{URL: job.Location("mongodb://" + m.address + "/shop"), Table: "c", Parts: parts, Order: "_id"})
			if got := storetest.Rows(t, x); !slices.Equal(got, want) || x.Parts() != parts || (x.Snapshot() == "") != (set == "") {
				t.Errorf("%d parts, %d rows, snapshot %q", x.Parts(), len(got), x.Snapshot())
			}
		}
		if set != "" && m.reads != 15 {
			t.Errorf("%d reads of the snapshot, want one of each part", m.reads)
		}
	}
}

// TestWithoutSnapshot: a read that takes longer than the server keeps snapshots can do without one.
func TestWithoutSnapshot(t *testing.T) {
	m := newMock(t, bson.D{{Key: "_id", Value: 1}})
	m.set = "rs"
	x := opener.Open(t, store.Request{URL: job.Location("mongodb://" + m.address + "/shop?readConcernLevel=majority"), Table: "c"})
	if got := storetest.Rows(t, x); len(got) != 1 || x.Snapshot() != "" || m.reads != 0 {
		t.Errorf("%d rows, snapshot %q, %d reads of it", len(got), x.Snapshot(), m.reads)
	}
}

func TestErrors(t *testing.T) {
	m := newMock(t, bson.D{{Key: "_id", Value: 1}, {Key: "a.b", Value: 1}, {Key: "a", Value: bson.D{{Key: "b", Value: 2}}}})
	nobody := storetest.UnusedAddress(t)
	defer func(before time.Duration) { connectTimeout = before }(connectTimeout)
	connectTimeout = time.Second
	opener.Fails(t, "mongodb://"+m.address+"/shop", map[string]store.Request{
		`the document with _id {"$numberInt":"1"} has two fields named "a.b": rename one in a query with $project`:   {Table: "c"},
		`no documents in "c" match, so there are no columns`:                                                         {URL: job.Location("mongodb://" + newMock(t).address + "/shop"), Table: "c"},
		`there is no collection "d"; the collections are c`:                                                          {Table: "d"},
		`where: must be a MongoDB filter in JSON, such as {"age": {"$gt": 30}}: `:                                    {Table: "c", Where: "a > 1"},
		`query: must be a MongoDB pipeline in JSON, such as [{"$match": {"age": {"$gt": 30}}}]: `:                    {Table: "c", Query: "select 1"},
		`query: the stage $out writes to the database: remove it`:                                                    {Table: "c", Query: `[{"$out": "x"}]`},
		`where and query are mutually exclusive: write the condition as a $match stage of the query`:                 {Table: "c", Query: `[]`, Where: `{}`},
		`query: a pipeline needs a collection: set table too`:                                                        {Query: `[]`},
		`cannot connect: correct the host and port, or start the server (connection refused)`:                        {URL: job.Location("mongodb://ann:secret@" + nobody + "/shop?x=secret"), Table: "c"},
		`is not a valid MongoDB address: write mongodb://USER@HOST:27017/DATABASE, and %40 for an @ in the password`: {URL: "mongodb://ann:sec@ret@host:x/shop", Table: "c"},
	})
}

// TestCutConnection: documents that are missing are an error, and not the table's fault.
func TestCutConnection(t *testing.T) {
	m := newMock(t, bson.D{{Key: "_id", Value: 1}}, bson.D{{Key: "_id", Value: 2}}, bson.D{{Key: "_id", Value: 3}}, bson.D{{Key: "_id", Value: 4}})
	x := opener.Open(t, store.Request{URL: job.Location("mongodb://" + m.address + "/shop"), Table: "c"})
	m.cut = true
	err := x.Read(t.Context(), 0, func(*table.Batch) error { return nil })
	if want := "mongodb://" + m.address + "/shop: reading: the connection was lost: the server closed it"; err == nil || err.Error() != want || param.KindOf(err) == param.Invalid {
		t.Errorf("got %v\nwant %s", err, want)
	}
}
