// Package mongodb reads MongoDB collections and the results of aggregation pipelines. Parts are
// ranges of _id. On a replica set or a sharded cluster all parts are read from one snapshot, so
// concurrent writes are invisible. Servers keep a snapshot for five minutes by default; another
// readConcernLevel in the address turns snapshots off.
//
// A collection has no schema, so Open infers the columns from the first documents. Columns are
// named as package jsonl names fields, and their cells are text as in a jsonl file. A field that
// appears later is an error, so that none is silently dropped.
package mongodb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/auth"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/connstring"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/topology"

	"parley/datashard/connector/store"
	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// connectTimeout bounds the wait for a server's first response.
var connectTimeout = 15 * time.Second

const (
	responseTimeout    = 5 * time.Minute // for each batch of documents, which the server may have to sort first
	inferenceDocuments = 1000            // how many are looked at for columns
)

// Table is a collection, a view or the result of a pipeline.
type Table struct {
	address  string // without user and password, for messages
	client   *mongo.Client
	database *mongo.Database
	name     string
	filter   bson.D
	pipeline []bson.D // nil for a collection
	order    string   // the field to sort by, or ""
	indexed  bool     // documents can be read in ranges of the _id index
	snapshot bool
	time     bson.Timestamp // of the snapshot
	columns  []string
	place    map[string]int // the position of each column, by name
	kinds    map[string]valueKinds
	all      bool   // no columns were selected, so an unknown one is an error
	fetch    bson.D // the fields that the server is to send, nil for all
	parts    []idRange
}

// idRange is a range of _id. A zero value is unbounded.
type idRange struct{ from, to bson.RawValue }

// Open connects to a server. Errors are Invalid if the address, the login or the request is
// wrong.
func Open(ctx context.Context, r store.Request) (_ store.Table, err error) {
	t := &Table{address: store.AddressOf(r.URL), name: r.Table, order: r.Order, all: r.Select == nil}
	if err := t.parseRequest(&r); err != nil {
		return nil, err
	}
	at, err := connstring.Parse(r.URL.Full())
	if err == nil {
		t.client, err = mongo.Connect(options.Client().ApplyURI(r.URL.Full()).SetAppName("parley").SetServerSelectionTimeout(connectTimeout).SetConnectTimeout(connectTimeout))
	}
	if err != nil {
		return nil, t.invalid("is not a valid MongoDB address: write mongodb://USER@HOST:27017/DATABASE, and %%40 for an @ in the password")
	}
	defer func() {
		if err != nil {
			t.Close()
		}
	}()
	if err := t.connect(ctx, at.Database); err != nil {
		return nil, err
	}
	t.snapshot = t.snapshot && (at.ReadConcernLevel == "" || at.ReadConcernLevel == "snapshot")
	if err := t.find(ctx); err != nil {
		return nil, err
	}
	if err := t.findColumns(ctx, r.Select); err != nil {
		return nil, err
	}
	return t, t.splitParts(ctx, max(1, r.Parts))
}

func (t *Table) invalid(format string, args ...any) error {
	return param.Errorf(param.Invalid, "%s: %w", t.address, fmt.Errorf(format, args...))
}

// parseRequest reads the filter and the pipeline.
func (t *Table) parseRequest(r *store.Request) error {
	if r.Where != "" {
		if err := bson.UnmarshalExtJSON([]byte(r.Where), false, &t.filter); err != nil {
			return t.invalid(`where: must be a MongoDB filter in JSON, such as {"age": {"$gt": 30}}: %w`, err)
		}
	}
	if r.Query == "" {
		return nil
	}
	var pipeline struct{ Stages []bson.D }
	if err := bson.UnmarshalExtJSON([]byte(`{"stages": `+r.Query+`}`), false, &pipeline); err != nil {
		return t.invalid(`query: must be a MongoDB pipeline in JSON, such as [{"$match": {"age": {"$gt": 30}}}]: %w`, err)
	}
	for _, stage := range pipeline.Stages {
		for _, e := range stage {
			if e.Key == "$out" || e.Key == "$merge" {
				return t.invalid("query: the stage %s writes to the database: remove it", e.Key)
			}
		}
	}
	switch {
	case r.Table == "":
		return t.invalid("query: a pipeline needs a collection: set table too")
	case r.Where != "":
		return t.invalid("where and query are mutually exclusive: write the condition as a $match stage of the query")
	}
	t.pipeline = append([]bson.D{}, pipeline.Stages...)
	return nil
}

// Codes of errors.
const (
	unauthorized        = 13
	snapshotTooOld      = 239
	snapshotUnavailable = 246
)

// wrapError converts an error of the driver to a message for users. Errors that the server reports are Invalid, since
// the user must fix the request, the permissions or the data. A lost connection is not.
func (t *Table) wrapError(what string, err error) error {
	var server mongo.ServerError
	var command mongo.CommandError
	switch {
	case errors.As(err, &command) && (command.Code == snapshotTooOld || command.Code == snapshotUnavailable):
		return t.invalid("%s: the snapshot has expired on the server: raise its parameter minSnapshotHistoryWindowInSeconds, or read without a snapshot by adding ?readConcernLevel=majority to the address (%s)", what, command.Message)
	case errors.As(err, &command) && command.Code == unauthorized:
		return t.invalid("%s: permission denied: grant the user read access, or name another user (%s)", what, command.Message)
	case mongo.IsNetworkError(err):
		return fmt.Errorf("%s: %s: the connection was lost: %w", t.address, what, store.CauseOf(err))
	case mongo.IsTimeout(err):
		return fmt.Errorf("%s: %s: the server timed out", t.address, what)
	case errors.As(err, &command):
		return t.invalid("%s: %s", what, command.Message)
	case errors.As(err, &server):
		return t.invalid("%s: %w", what, err)
	}
	return fmt.Errorf("%s: %s: %w", t.address, what, err)
}

// connect checks that the server responds, finds out whether it supports snapshots, and selects the database.
func (t *Table) connect(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	var hello struct {
		SetName        string
		Msg            string
		MaxWireVersion int
	}
	if err := t.client.Database("admin").RunCommand(ctx, bson.D{{Key: "hello", Value: 1}}).Decode(&hello); err != nil {
		return t.unreached(err)
	}
	const hasSnapshots = 13 // MongoDB 5.0
	t.snapshot = hello.MaxWireVersion >= hasSnapshots && (hello.SetName != "" || hello.Msg == "isdbgrid")
	if name == "" {
		names, err := t.client.ListDatabaseNames(ctx, bson.D{})
		if err != nil {
			return t.wrapError("the databases", err)
		}
		return t.invalid("no database given: add /DATABASE after the host; the databases are %s", store.List(names))
	}
	t.database = t.client.Database(name)
	return nil
}

// unreached says why there is no connection.
func (t *Table) unreached(err error) error {
	var login *auth.Error
	var selection topology.ServerSelectionError
	if errors.As(err, &login) {
		return t.invalid("authentication failed: correct the user and the password, and add ?authSource=admin if the user is defined in another database")
	}
	if errors.As(err, &selection) {
		for _, server := range selection.Desc.Servers {
			err = cmp.Or(server.LastError, err)
		}
	}
	return t.invalid("cannot connect: correct the host and port, or start the server (%w)", store.CauseOf(err))
}

// find looks the collection up.
func (t *Table) find(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	all, err := t.database.ListCollectionSpecifications(ctx, bson.D{})
	if command, ok := errors.AsType[mongo.CommandError](err); ok && command.Code == unauthorized && t.name != "" {
		return nil // the user may still read the collection
	}
	if err != nil {
		return t.wrapError("the collections", err)
	}
	var names []string
	for _, c := range all {
		if c.Name == t.name {
			isCapped, _ := c.Options.Lookup("capped").BooleanOK()
			t.snapshot = t.snapshot && !isCapped // capped collections do not support snapshot reads
			plain := c.Type == "collection" && c.Options.Lookup("collation").IsZero() && c.Options.Lookup("clusteredIndex").IsZero()
			t.indexed = plain && t.pipeline == nil && (t.order == "" || t.order == "_id")
			return nil
		}
		names = append(names, c.Name)
	}
	slices.Sort(names)
	if t.name == "" {
		return t.invalid("no collection given: set table; the collections are %s", store.List(names))
	}
	return t.invalid("there is no collection %s; the collections are %s", table.Quote(t.name), store.List(names))
}

// session returns a context in which all is read from the snapshot, if there is one. The first
// session takes the snapshot.
func (t *Table) session(ctx context.Context) (context.Context, *mongo.Session, error) {
	o := options.Session().SetSnapshot(t.snapshot)
	if !t.snapshot {
		o = options.Session()
	} else if !t.time.IsZero() {
		o.SetSnapshotTime(t.time)
	}
	s, err := t.client.StartSession(o)
	if err != nil {
		return nil, nil, t.wrapError("the snapshot", err)
	}
	return mongo.NewSessionContext(ctx, s), s, nil
}

// findColumns notes the wanted columns, or those of the first documents.
func (t *Table) findColumns(ctx context.Context, wanted []string) error {
	ctx, s, err := t.session(ctx)
	if err != nil {
		return err
	}
	defer s.EndSession(ctx)
	l := fieldCollector{seen: map[string]valueKinds{}}
	if err := t.each(ctx, idRange{}, inferenceDocuments, l.document); err != nil {
		return err
	}
	if t.snapshot {
		t.time = s.SnapshotTime()
	}
	t.columns = l.names
	if !t.all {
		t.columns = wanted
		if err := t.check(ctx, &l, wanted); err != nil {
			return err
		}
		t.fetch = l.projection(append(slices.Clone(wanted), t.order))
	}
	if len(t.columns) == 0 {
		return t.invalid("no documents in %s match, so there are no columns", table.Quote(t.name))
	}
	t.place = map[string]int{}
	for i, name := range t.columns {
		t.place[name] = i
	}
	t.kinds = l.seen
	return nil
}

// check verifies that each wanted field that the first documents lack exists in some other document, and records its
// kind.
func (t *Table) check(ctx context.Context, l *fieldCollector, wanted []string) error {
	for _, name := range wanted {
		if _, ok := l.seen[name]; ok {
			continue
		}
		found := fieldCollector{seen: map[string]valueKinds{}}
		// A nested document is not a column itself; only its fields are.
		noDocument := bson.E{Key: "$not", Value: bson.D{{Key: "$type", Value: "object"}}}
		has := bson.D{{Key: name, Value: bson.D{{Key: "$exists", Value: true}, noDocument}}}
		one := &Table{address: t.address, database: t.database, name: t.name, filter: has}
		if t.pipeline != nil {
			one.filter, one.pipeline = nil, append(slices.Clone(t.pipeline), bson.D{{Key: "$match", Value: has}})
		}
		if err := one.each(ctx, idRange{}, 1, found.document); err != nil {
			return err
		}
		kind, ok := found.seen[name]
		if !ok {
			return t.invalid("select: no document has a field %s; the fields are %s", table.Quote(name), store.List(l.names))
		}
		l.seen[name] = kind
	}
	return nil
}

// splitParts makes the parts, which have about as many documents each.
func (t *Table) splitParts(ctx context.Context, most int) error {
	t.parts = []idRange{{}}
	if !t.indexed || most == 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	const each = 20 // samples a part
	ids := bson.D{{Key: "$project", Value: bson.D{{Key: "_id", Value: 1}}}}
	inOrder := bson.D{{Key: "$sort", Value: bson.D{{Key: "_id", Value: 1}}}}
	sample := bson.D{{Key: "$sample", Value: bson.D{{Key: "size", Value: each * most}}}}
	c, err := t.database.Collection(t.name).Aggregate(ctx, []bson.D{sample, ids, inOrder})
	if err != nil {
		return t.wrapError("parts", err)
	}
	var found []bson.Raw
	if err := c.All(ctx, &found); err != nil {
		return t.wrapError("parts", err)
	}
	for i := 1; i < most && len(found) > 0; i++ {
		bound := found[len(found)*i/most].Lookup("_id")
		if last := &t.parts[len(t.parts)-1]; !last.from.Equal(bound) {
			last.to = bound
			t.parts = append(t.parts, idRange{from: bound})
		}
	}
	return nil
}

// Schema implements [store.Table].
func (t *Table) Schema() columnar.Schema {
	s := store.Cells(t.columns)
	s.Cells = slices.DeleteFunc(s.Cells, func(name string) bool { return t.kinds[name].isCategorical() })
	return s
}

// Snapshot implements [store.Table].
func (t *Table) Snapshot() string {
	if t.time.IsZero() {
		return ""
	}
	return fmt.Sprintf("%d.%d at %s", t.time.T, t.time.I, time.Unix(int64(t.time.T), 0).UTC().Format(time.RFC3339))
}

// Parts implements [store.Table].
func (t *Table) Parts() int { return len(t.parts) }

// Close ends the connections.
func (t *Table) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	t.client.Disconnect(ctx)
	return nil
}
