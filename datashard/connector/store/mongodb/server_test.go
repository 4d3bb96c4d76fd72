package mongodb

import (
	"context"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/storetest"
	"parley/internal/job"
)

// realServer returns the address of a real server, a replica set of one member with logins, and a
// database in it.
func realServer(t testing.TB) (address string, _ *mongo.Database) {
	t.Helper()
	host := os.Getenv("PARLEY_TEST_MONGODB")
	if host == "" {
		t.Skip("PARLEY_TEST_MONGODB has no address of a server: run scripts/stores.sh mongodb")
	}
	prepare(t, host)
	address = "mongodb://root:secret@" + host + "/shop?authSource=admin&directConnection=true"
	return address, connect(t, address).Database("shop")
}

func connect(t testing.TB, address string) *mongo.Client {
	t.Helper()
	c, err := mongo.Connect(options.Client().ApplyURI(address).SetServerSelectionTimeout(30 * time.Second))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Disconnect(context.Background()) })
	return c
}

// prepare makes a new server a replica set with the user root, as it allows from this machine.
func prepare(t testing.TB, host string) {
	t.Helper()
	admin := connect(t, "mongodb://"+host+"/?directConnection=true").Database("admin")
	member := bson.D{{Key: "_id", Value: 0}, {Key: "host", Value: host}}
	set := bson.D{{Key: "_id", Value: "rs"}, {Key: "members", Value: bson.A{member}}}
	if err := admin.RunCommand(t.Context(), bson.D{{Key: "replSetInitiate", Value: set}}).Err(); err != nil {
		return // it is one already
	}
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		err := admin.RunCommand(t.Context(), bson.D{{Key: "createUser", Value: "root"}, {Key: "pwd", Value: "secret"}, {Key: "roles", Value: bson.A{"root"}}}).Err()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// fill makes a collection anew.
func fill(t testing.TB, db *mongo.Database, name string, documents ...any) {
	t.Helper()
	if err := db.Collection(name).Drop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Collection(name).InsertMany(t.Context(), documents); err != nil {
		t.Fatal(err)
	}
}

func TestRealTypes(t *testing.T) {
	address, db := realServer(t)
	decimal, _ := bson.ParseDecimal128("-12.50")
	id, _ := bson.ObjectIDFromHex("65a000000000000000000001")
	day := time.Date(2024, 2, 29, 1, 2, 3, 4e6, time.UTC)
	fill(t, db, "types",
		bson.D{{Key: "_id", Value: id}, {Key: "user", Value: bson.D{{Key: "name", Value: `größe, "x" 😀`}, {Key: "home", Value: bson.D{{Key: "city", Value: "Zürich"}}}}},
			{Key: "big", Value: int64(9007199254740993)}, {Key: "small", Value: int32(-2)}, {Key: "x", Value: 1e300}, {Key: "d", Value: decimal}, {Key: "at", Value: day}, {Key: "ok", Value: true},
			{Key: "tags", Value: bson.A{"a", int32(1)}}, {Key: "raw", Value: []byte{0, 255}}},
		bson.D{{Key: "_id", Value: "text"}, {Key: "user", Value: nil}, {Key: "x", Value: math.NaN()}, {Key: "d", Value: "mixed"}, {Key: "at", Value: day.Truncate(time.Hour)}},
		bson.D{{Key: "_id", Value: 7}, {Key: "a.b", Value: 5.0}},
	)
	x := opener.Open(t, store.Request{URL: job.Location(address), Table: "types"})
	want := []string{
		"7|5" + strings.Repeat("|-", 11),
		"text|-|-|-|mixed|2024-02-29T01:00:00Z" + strings.Repeat("|-", 7),
		`65a000000000000000000001|-|-|1e+300|-12.50|2024-02-29T01:02:03.004Z|größe, "x" 😀|Zürich|9007199254740993|-2|true|["a",1]|00ff`,
	}
	if diff := cmp.Diff(want, storetest.Rows(t, x)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if diff := cmp.Diff([]string{"_id", "a.b", "user", "x", "d", "at", "user.name", "user.home.city", "big", "small", "ok", "tags", "raw"}, storetest.Types(x)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	x = opener.Open(t, store.Request{URL: job.Location(address), Table: "types", Select: []string{"user.home.city", "a.b"}})
	if got := strings.Join(storetest.Rows(t, x), " "); got != "-|5 -|- Zürich|-" {
		t.Error(got)
	}
}

// TestRealMany reads 100,000 documents with _ids of several types, and checks each. Documents that
// are written meanwhile are not seen.
func TestRealMany(t *testing.T) {
	const n = 100_000
	address, db := realServer(t)
	long := strings.Repeat("é", 500_000)
	var documents []any
	var want []string
	for i := range n {
		d := bson.D{{Key: "_id", Value: i}, {Key: "n", Value: n - i}, {Key: "in", Value: bson.D{{Key: "city", Value: fmt.Sprint("Zürich ", i%100)}}}}
		row := fmt.Sprintf("%d|%d|Zürich %d|", i, n-i, i%100)
		if i >= n/2 {
			d[0].Value, row = fmt.Sprintf("k%06d", i), fmt.Sprintf("k%06d%s", i, row[strings.IndexByte(row, '|'):])
		}
		switch {
		case i == 77:
			d, row = append(d, bson.E{Key: "text", Value: long}), row+long
		case i%10 == 0:
			d, row = append(d, bson.E{Key: "text", Value: nil}), row+"-"
		default:
			row += "-"
		}
		documents, want = append(documents, d), append(want, row)
	}
	for _, r := range []store.Request{{Parts: 1}, {Parts: 4}, {Parts: 7, Order: "_id"}} {
		fill(t, db, "many", documents...)
		r.URL, r.Table = job.Location(address), "many"
		x := opener.Open(t, r)
		if _, err := db.Collection("many").InsertOne(t.Context(), bson.D{{Key: "_id", Value: -1}, {Key: "late", Value: 1}}); err != nil {
			t.Fatal(err)
		}
		if _, err := db.Collection("many").UpdateOne(t.Context(), bson.D{{Key: "_id", Value: 7}}, bson.D{{Key: "$set", Value: bson.D{{Key: "n", Value: "changed"}}}}); err != nil {
			t.Fatal(err)
		}
		if _, err := db.Collection("many").DeleteOne(t.Context(), bson.D{{Key: "_id", Value: 9}}); err != nil {
			t.Fatal(err)
		}
		got := storetest.Rows(t, x)
		if !cmp.Equal(want, got) || x.Parts() != r.Parts || x.Snapshot() == "" {
			t.Errorf("%+v: %d rows in %d parts, snapshot %q", r, len(got), x.Parts(), x.Snapshot())
		}
	}
	x := opener.Open(t, store.Request{URL: job.Location(address), Table: "many", Select: []string{"n"}, Order: "n", Where: `{"n": {"$lte": 3}}`, Parts: 4})
	if got := strings.Join(storetest.Rows(t, x), " "); got != "1 2 3" {
		t.Error(got)
	}
	x = opener.Open(t, store.Request{URL: job.Location(address), Table: "many", Query: `[{"$match": {"n": {"$lte": 20}}}, {"$group": {"_id": "$in.city", "sum": {"$sum": "$n"}}}]`, Order: "_id"})
	if got := storetest.Rows(t, x); len(got) != 20 || got[0] != "Zürich 80|20" {
		t.Error(got)
	}
}

// TestRealCut reads what TestRealMany has written.
func TestRealCut(t *testing.T) {
	address, _ := realServer(t)
	host := os.Getenv("PARLEY_TEST_MONGODB")
	opener.Breaks(t, host, store.Request{URL: job.Location(strings.Replace(address, host, "SERVER", 1)), Table: "many", Order: "_id"})
}

func TestRealErrors(t *testing.T) {
	address, db := realServer(t)
	fill(t, db, "twice", bson.D{{Key: "a", Value: 1}}, bson.D{{Key: "a", Value: 1.0}})
	var late []any
	for i := range inferenceDocuments + 1 {
		late = append(late, bson.D{{Key: "_id", Value: i}})
	}
	late[inferenceDocuments] = bson.D{{Key: "_id", Value: "last"}, {Key: "late", Value: 1}}
	fill(t, db, "late", late...)
	db.RunCommand(t.Context(), bson.D{{Key: "createUser", Value: "poor"}, {Key: "pwd", Value: "poor"}, {Key: "roles", Value: bson.A{}}})
	opener.Fails(t, address, map[string]store.Request{
		`there is no collection "nothing"; the collections are `:                           {Table: "nothing"},
		`no collection given: set table; the collections are `:                             {},
		`order: several documents have the same "a", or none, so their order is ambiguous`: {Table: "twice", Order: "a"},
		`select: no document has a field "b"; the fields are _id, a`:                       {Table: "twice", Select: []string{"b"}},
		`select: no document has a field "user.home"; the fields are _id, a.b, user, `:     {Table: "types", Select: []string{"user.home"}},
		`reading: unknown top level operator: $wrong`:                                      {Table: "twice", Where: `{"$wrong": 1}`},
		`reading: Unrecognized pipeline stage name: '$wrong'`:                              {Table: "twice", Query: `[{"$wrong": 1}]`},
		`the field "late" first appears in the document with _id "last", after the 1000 from which the columns were inferred: list the columns that you want in select`: {Table: "late"},
		`authentication failed: correct the user and the password`:                   {URL: job.Location(strings.Replace(address, "secret", "hush", 1)), Table: "twice"},
		`reading: permission denied: grant the user read access`:                     {URL: job.Location(strings.Replace(strings.Replace(address, "root:secret", "poor:poor", 1), "authSource=admin", "authSource=shop", 1)), Table: "twice"},
		`no database given: add /DATABASE after the host; the databases are admin, `: {URL: job.Location(strings.Replace(address, "/shop", "/", 1)), Table: "twice"},
	})
	if got := storetest.Rows(t, opener.Open(t, store.Request{URL: job.Location(address), Table: "late", Select: []string{"late"}})); len(got) != inferenceDocuments+1 || got[inferenceDocuments] != "1" {
		t.Errorf("%d rows", len(got))
	}
}
