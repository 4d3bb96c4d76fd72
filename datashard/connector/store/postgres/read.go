package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"parley/datashard/connector/store"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// Read implements [store.Table]. A part is read over a connection of its own if possible, and otherwise over the first
// connection, which already has the snapshot and the locks. That is necessary behind a load balancer, when the server
// has no connections left, and when an ALTER TABLE is waiting for the first connection's locks: a new connection would
// queue behind it, in a deadlock that the server cannot detect.
func (t *Table) Read(ctx context.Context, part int, each func(*table.Batch) error) error {
	if len(t.parts) > 1 && !t.serial.Load() {
		if done, err := t.readParallel(ctx, part, each); done {
			return err
		}
		t.serial.Store(true)
	}
	t.firstMu.Lock()
	defer t.firstMu.Unlock()
	if t.firstErr == nil {
		t.firstErr = t.readOver(ctx, t.first, part, each)
	}
	return t.firstErr
}

// readParallel reads a part over a new connection. If done is false, it could not, and has not
// called each.
func (t *Table) readParallel(ctx context.Context, part int, each func(*table.Batch) error) (done bool, err error) {
	c, ok := t.join(ctx)
	if !ok {
		return false, nil
	}
	defer closeConn(c)
	begun := false
	err = t.readOver(ctx, c, part, func(b *table.Batch) error {
		begun = true
		return each(b)
	})
	return begun || !errors.Is(err, errLocked), err
}

// readOver reads a part over a connection that has the snapshot. After an error the connection is
// unusable.
func (t *Table) readOver(ctx context.Context, c *pgconn.PgConn, part int, each func(*table.Batch) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows := c.ExecParams(ctx, t.sql(t.parts[part]), nil, nil, nil, []int16{binaryFormat})
	b := store.NewBuilder(t.Schema().Fields, each)
	if err := t.readRows(rows, b); err != nil {
		cancel()
		_, _ = rows.Close() // err says more
		return err
	}
	if _, err := rows.Close(); err != nil {
		return t.wrapError("reading", err)
	}
	if err := t.checkRewrites(ctx, c); err != nil {
		return err
	}
	return b.Flush()
}

// binaryFormat is how the protocol calls the binary form of values.
const binaryFormat = 1

// sql returns the query for the rows that meet a condition. The sort column is selected again as the last column. ORDER
// BY refers to it by position, since its name could also mean the same column cast to text.
func (t *Table) sql(condition string) string {
	columns := buffer.Map(t.columns, func(c column) string { return c.sql() })
	if t.order == "" {
		return "select " + strings.Join(columns, ", ") + t.rows(condition)
	}
	columns = append(columns, t.order)
	return fmt.Sprintf("select %s%s order by %d nulls last", strings.Join(columns, ", "), t.rows(condition), len(columns))
}

func (t *Table) readRows(rows *pgconn.ResultReader, b *store.Builder) error {
	var key, before []byte // of the column of order, in this row and the last one; empty for null
	for n := 0; rows.NextRow(); n++ {
		values := rows.Values()
		if t.order != "" {
			before, key = key, before[:0]
			if at := values[len(t.columns)]; at != nil {
				key = t.orderBy.sortKey(append(key, 1), at)
			}
			if n > 0 && bytes.Equal(before, key) {
				return param.Errorf(param.Invalid, "%s: order: several rows have the same %s, so their order is ambiguous: name a column with unique values", t.address, t.orderBy.field.Name)
			}
		}
		for i := range t.columns {
			if values[i] == nil {
				b.Missing(i)
			} else if err := t.columns[i].read(b, i, values[i]); err != nil {
				return param.Errorf(param.Invalid, "%s: column %s: %w", t.address, table.Quote(t.columns[i].field.Name), err)
			}
		}
		if err := b.EndRow(); err != nil {
			return err
		}
	}
	return nil
}
