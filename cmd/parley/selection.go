package main

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/datashard/store"
	"parley/internal/job"
)

// tableSelection selects the table version and the columns to read. Its flags are named after the keys of data.train.
type tableSelection struct {
	version string
	asOf    string
	store   storeRequest
}

// storeRequest selects the rows to read from a database, or names the Iceberg catalog of a table.
type storeRequest struct {
	store.Request
	catalog string
}

// storeFlags adds the flags of a request, which are named after the keys of data.train.
func storeFlags(c *cobra.Command, r *storeRequest) {
	f := c.Flags()
	f.StringVar(&r.catalog, "catalog", "", "URL of an Iceberg catalog; the path is then a table name, such as shop.orders")
	f.StringVar(&r.Table, "table", "", "for a database such as postgres://: the table to read")
	f.StringVar(&r.Query, "query", "", "for a database: a query in its own language, instead of --table")
	f.StringVar(&r.Where, "where", "", "row filter, such as \"price > 10 and city = 'Oslo'\"; for a database, in its own language")
	f.StringVar(&r.Order, "order", "", "for a database: a column with unique values that defines the row order")
}

func selectionFlags(c *cobra.Command, o *tableSelection) {
	f := c.Flags()
	f.StringVar(&o.version, "version", "", "version of a Delta table, or snapshot ID, branch or tag of an Iceberg table (default: the latest)")
	f.StringVar(&o.asOf, "as-of", "", "timestamp: read the table version that was current at that time")
	f.StringVar(&o.asOf, "as_of", "", "alias of --as-of") // the spelling of the job key
	_ = f.MarkHidden("as_of")                             // the flag exists
	f.StringSliceVar(&o.store.Select, "select", nil, "columns to read, separated by commas (default: all)")
	storeFlags(c, &o.store)
}

// applyTo applies the selection to a source.
func (o *tableSelection) applyTo(s *datashard.Source) {
	s.Version, s.AsOf, s.Where = job.TableVersion(o.version), o.asOf, o.store.Where
	if o.store.Select != nil {
		s.Select = o.store.Select
	}
}

// flags returns the flags that were given, for a message.
func (o *tableSelection) flags() (args []string) {
	if o.store.Select != nil {
		args = append(args, "--select", quoted(strings.Join(o.store.Select, ",")))
	}
	for _, flag := range []struct{ name, value string }{{"version", o.version}, {"as-of", o.asOf}, {"catalog", o.store.catalog}, {"table", o.store.Table}, {"query", o.store.Query}, {"where", o.store.Where}, {"order", o.store.Order}} {
		if flag.value != "" {
			args = append(args, "--"+flag.name, quoted(flag.value))
		}
	}
	return args
}
