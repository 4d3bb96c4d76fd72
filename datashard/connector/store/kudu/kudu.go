// Package kudu reads Apache Kudu tables over Kudu's RPC protocol. Open gets the schema and the
// tablets from a master, and chooses a snapshot timestamp at which all parts are read, so
// concurrent writes are invisible. The tablet servers send the rows in columnar layout.
package kudu

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/protobuf"
	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// masterPort is where masters listen unless they are set otherwise.
const masterPort = "7051"

// Table is a table of Kudu.
type Table struct {
	address string // without user and password, for messages
	masters []string
	who     credentials
	name    string
	token   []byte // the authorization token, for tablet servers that require one
	columns []column
	wanted  int      // how many of the columns were requested; the sort column may follow them
	order   int      // the position of the sort column, which is the first key column, or -1
	wide    bool     // the key has several columns
	time    uint64   // the snapshot's timestamp, on Kudu's hybrid clock
	tablets []tablet // each has some of the rows
	parts   []keyRange
}

// Methods of the servers.
const masterService, tabletService = "kudu.master.MasterService", "kudu.tserver.TabletServerService"

var (
	askRole       = rpcMethod{masterService, "ConnectToMaster", 0}
	getSchema     = rpcMethod{masterService, "GetTableSchema", 0}
	getLocations  = rpcMethod{masterService, "GetTableLocations", 0}
	listTables    = rpcMethod{masterService, "ListTables", 0}
	serverClock   = rpcMethod{"kudu.server.GenericService", "ServerClock", 0}
	splitKeyRange = rpcMethod{tabletService, "SplitKeyRange", 0}
	scanTablet    = rpcMethod{tabletService, "Scan", 5} // 5: rows come in columns
)

// Open connects to a master. Errors are Invalid if the address, the login or the request is
// wrong.
func Open(ctx context.Context, r store.Request) (store.Table, error) {
	t := &Table{address: store.AddressOf(r.URL), name: r.Table, order: -1}
	if err := t.parseAddress(r.URL.Full()); err != nil {
		return nil, err
	}
	switch {
	case r.Query != "":
		return nil, t.invalid("query: Kudu has no query language: set table and select")
	case r.Where != "":
		return nil, t.invalid("where: filters are not supported for Kudu: remove where")
	}
	master, err := t.connect(ctx)
	if err != nil {
		return nil, t.wrapError(err)
	}
	defer master.close()
	if r.Table == "" {
		return nil, t.invalid("no table given: set table; the tables are %s", t.tables(ctx, master))
	}
	if err := t.find(ctx, master, &r); err != nil {
		return nil, err
	}
	if err := t.locate(ctx, master); err != nil {
		return nil, t.wrapError(err)
	}
	if err := t.chooseSnapshotTime(ctx); err != nil {
		return nil, t.wrapError(err)
	}
	return t, t.wrapError(t.splitParts(ctx, max(1, r.Parts)))
}

// parseAddress notes the masters and the login of an address.
func (t *Table) parseAddress(address string) error {
	_, rest, _ := strings.Cut(address, "://")
	begin := strings.LastIndexByte(rest, '@') + 1
	hosts := strings.TrimSuffix(rest[begin:], "/")
	at, err := url.Parse("kudu://" + rest[:begin] + "host") // package url knows addresses of one host
	if err != nil || hosts == "" || strings.ContainsAny(hosts, "/?#") {
		return t.invalid("is not a valid Kudu address: write kudu://MASTER:7051, or several masters separated by commas")
	}
	for _, host := range strings.Split(hosts, ",") {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(strings.Trim(host, "[]"), masterPort)
		}
		t.masters = append(t.masters, host)
	}
	t.who = loginOf(at.User)
	return nil
}

// loginOf returns who reads: the user of the address, else of this process.
func loginOf(at *url.Userinfo) credentials {
	who := credentials{user: at.Username()}
	who.password, _ = at.Password()
	if who.user == "" {
		who.user = "parley"
		if u, err := user.Current(); err == nil {
			who.user = u.Username
		}
	}
	who.password = cmp.Or(who.password, "none") // an empty one is rejected
	return who
}

func (t *Table) invalid(format string, args ...any) error {
	return param.Errorf(param.Invalid, "%s: %w", t.address, fmt.Errorf(format, args...))
}

// wrapError names the table's address in an error.
func (t *Table) wrapError(err error) error {
	if err == nil {
		return nil
	}
	return param.Errorf(param.KindOf(err), "%s: %w", t.address, err)
}

// Codes in responses of masters.
const (
	tableNotFound = 3
	notAuthorized = 14
)

// leader is the role of the master or tablet server that others follow.
const leader = 1

// connect connects to the master that leads the others.
func (t *Table) connect(ctx context.Context) (*conn, error) {
	var first error
	for _, server := range t.masters {
		c, err := dial(ctx, server, t.who)
		if err == nil {
			var a response
			if a, _, err = c.call(ctx, askRole, nil, nil); err == nil && a.fields.Number(2) == leader {
				return c, nil
			}
			c.close()
		}
		if err == nil {
			err = param.Errorf(param.Invalid, "%s is not the leader master: list all masters, separated by commas", server)
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// reach connects to the first of some servers that answers.
func (t *Table) reach(ctx context.Context, servers []string) (*conn, error) {
	var first error
	for _, server := range servers {
		c, err := dial(ctx, server, t.who)
		if err == nil {
			return c, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, fmt.Errorf("a tablet server: %w", first)
}

// tables lists the tables for a message.
func (t *Table) tables(ctx context.Context, master *conn) string {
	a, _, err := master.call(ctx, listTables, nil, nil)
	if err != nil {
		return "not available"
	}
	tables, _ := a.fields.Messages(2)
	names := buffer.Map(tables, func(f protobuf.Fields) string { return string(f.Bytes(2)) })
	slices.Sort(names)
	return store.List(names)
}

// identifier names the table in a request.
func (t *Table) identifier() protobuf.Message {
	return protobuf.Message{}.Bytes(1, protobuf.Message{}.Text(2, t.name))
}

// find notes the columns of the table, and which of them are wanted.
func (t *Table) find(ctx context.Context, master *conn, r *store.Request) error {
	a, _, err := master.call(ctx, getSchema, t.identifier(), nil)
	var refused *serviceError
	switch {
	case errors.As(err, &refused) && refused.code == tableNotFound:
		return t.invalid("there is no table %s; the tables are %s", table.Quote(t.name), t.tables(ctx, master))
	case errors.As(err, &refused) && refused.code == notAuthorized:
		return t.invalid("the table %s: permission denied for the user %s: grant read access, or name another user in the address (%s)", table.Quote(t.name), t.who.user, refused.text)
	case err != nil:
		return t.wrapError(err)
	}
	t.token = bytes.Clone(a.fields.Bytes(8))
	schema, err := a.fields.Message(2)
	if err != nil {
		return t.wrapError(err)
	}
	columns, err := schema.Messages(1)
	if err != nil {
		return t.wrapError(err)
	}
	names := buffer.Map(columns, func(f protobuf.Fields) string { return string(f.Bytes(2)) })
	chosen, err := store.Choose(t.address, "select", names, r.Select)
	if err != nil {
		return err
	}
	if t.wanted = len(chosen); r.Order != "" {
		at, err := store.Choose(t.address, "order", names, []string{r.Order})
		if err != nil {
			return err
		}
		if at[0] != 0 { // the columns of the key come first
			return t.invalid("order: Kudu returns rows in primary key order: name the key's first column, %s, or remove order", names[0])
		}
		t.wide = len(columns) > 1 && columns[1].Number(4) != 0
		if t.order = slices.Index(chosen, 0); t.order < 0 {
			t.order, chosen = len(chosen), append(chosen, 0)
		}
	}
	for _, at := range chosen {
		c, err := columnOf(columns[at])
		if err != nil {
			return t.invalid("column %s: %w", table.Quote(names[at]), err)
		}
		t.columns = append(t.columns, c)
	}
	return nil
}

// locate notes the tablets and their servers.
func (t *Table) locate(ctx context.Context, master *conn) error {
	const most = 1 << 20 // tablets; a table has some thousands at most
	a, _, err := master.call(ctx, getLocations, t.identifier().Uint(5, most).Uint(7, 1), nil)
	if err != nil {
		return err
	}
	servers, err := a.fields.Messages(4)
	if err != nil {
		return err
	}
	var addresses []string
	for _, s := range servers {
		at, err := s.Message(2)
		if err != nil {
			return err
		}
		addresses = append(addresses, net.JoinHostPort(string(at.Bytes(1)), strconv.FormatUint(at.Number(2), 10)))
	}
	tablets, err := a.fields.Messages(2)
	if err != nil {
		return err
	}
	for _, f := range tablets {
		replicas, err := f.Messages(7)
		if err != nil {
			return err
		}
		x := tablet{id: bytes.Clone(f.Bytes(1))}
		for _, r := range replicas {
			switch i := r.Number(1); {
			case i >= uint64(len(addresses)):
				return protobuf.ErrDamaged
			case r.Number(2) == leader:
				x.servers = slices.Insert(x.servers, 0, addresses[i])
			default:
				x.servers = append(x.servers, addresses[i])
			}
		}
		if len(x.servers) == 0 {
			return fmt.Errorf("the tablet %s has no server: start the tablet servers", x.id)
		}
		t.tablets = append(t.tablets, x)
	}
	return nil
}

// chooseSnapshotTime sets the snapshot to the latest clock of all tablet servers, so that it includes all earlier
// writes even if their clocks differ.
func (t *Table) chooseSnapshotTime(ctx context.Context) error {
	asked := map[string]bool{}
	for i := range t.tablets {
		servers := t.tablets[i].servers
		if asked[servers[0]] {
			continue
		}
		asked[servers[0]] = true
		c, err := t.reach(ctx, servers)
		if err != nil {
			return err
		}
		a, _, err := c.call(ctx, serverClock, nil, nil)
		c.close()
		if err != nil {
			return err
		}
		t.time = max(t.time, a.fields.Number(1))
	}
	return nil
}

// Schema implements [store.Table].
func (t *Table) Schema() (s columnar.Schema) {
	s.Fields = buffer.Map(t.columns[:t.wanted], func(c column) columnar.Field { return c.field })
	return s
}

// timeBits is the number of low bits of a Kudu timestamp that hold a logical counter. The higher bits are microseconds.
const timeBits = 12

// Snapshot implements [store.Table].
func (t *Table) Snapshot() string {
	return fmt.Sprintf("%d at %s", t.time, time.UnixMicro(int64(t.time>>timeBits)).UTC().Format(time.RFC3339Nano))
}

// Parts implements [store.Table].
func (t *Table) Parts() int { return len(t.parts) }

// Close implements [store.Table]. Connections end with the parts that they read.
func (t *Table) Close() error { return nil }
