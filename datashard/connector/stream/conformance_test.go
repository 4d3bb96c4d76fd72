package stream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"parley/datashard"
	"parley/internal/feature/fitting"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/internal/stream/segment"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is a stream that a test writes to. Its rows have the column id.
type fixture struct {
	config Config
	// write appends rows with the ids [from, to).
	write func(from, to int)
	// expire deletes all that was written.
	expire func()
}

func open(t *testing.T, c Config) Source {
	t.Helper()
	s := must(Open(t.Context(), c))(t)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func viaJSON[T any](t *testing.T, v T) (decoded T) {
	t.Helper()
	if err := json.Unmarshal(must(json.Marshal(v))(t), &decoded); err != nil {
		t.Fatal(err)
	}
	return decoded
}

// row is a cell of a segment's row, with the row's place.
type row struct {
	Cell  string
	Place Place
}

// decode returns one column of some data. The cell of a bad row is "bad".
func decode(ctx context.Context, data *Data, columns []string, column string) (rows []row, err error) {
	if data.Empty() {
		return nil, nil
	}
	d, err := data.Start(ctx, datashard.Source{Columns: columns, Unlabeled: true, Spec: fitting.Spec{Rules: 4}}, datashard.Options{})
	if err != nil {
		return nil, err
	}
	defer d.Close()
	m, err := d.Scan(ctx)
	if errors.Is(err, datashard.ErrNoRows) {
		return nil, nil
	}
	var loader *datashard.Loader
	if err == nil {
		loader, err = d.Loader(ctx, m.Manifest, nil)
	}
	if err != nil {
		return nil, data.Explain(err)
	}
	return rows, loader.Cells(ctx, []int{slices.Index(d.Schema().Columns(), column)}, func(b *table.Batch, first int64) error {
		for i := range b.Rows {
			file, line, err := loader.Place(ctx, first+int64(i))
			if err != nil {
				return err
			}
			c := b.Columns[0]
			rows = append(rows, row{string(c.Text[c.Start[i]:c.End[i]]), data.Place(file, line)})
		}
		for _, bad := range b.Bad {
			rows[int(first)+int(bad.Row)].Cell = "bad"
		}
		return nil
	})
}

// reader follows a stream as a job does, with its positions and segments passed through JSON.
type reader struct {
	t        *testing.T
	config   Config
	source   Source
	at       Position
	limit    Limit
	column   string
	segments []Segment
	rejected []Rejected
}

func newReader(t *testing.T, c Config) *reader {
	s := open(t, c)
	return &reader{t: t, config: c, source: s, at: must(s.Seek(t.Context(), segment.Start{}))(t), column: "id"}
}

func (r *reader) read(source Source, s Segment) []row {
	r.t.Helper()
	data := must(source.Read(r.t.Context(), s))(r.t)
	defer data.Close()
	r.rejected = append(r.rejected, data.Rejected...)
	return must(decode(r.t.Context(), data, r.config.Columns, r.column))(r.t)
}

// drain returns the rows up to until, or all that there are.
func (r *reader) drain(until *Position) (rows []row) {
	r.t.Helper()
	for range 10000 {
		s := viaJSON(r.t, must(r.source.Cut(r.t.Context(), r.at, until, r.limit))(r.t))
		if !s.Empty() {
			r.at, r.segments = viaJSON(r.t, r.at.After(s)), append(r.segments, s)
			rows = append(rows, r.read(r.source, s)...)
		}
		if s.Last || s.Empty() && until == nil {
			return rows
		}
	}
	r.t.Fatal("the stream has no end")
	return nil
}

func (r *reader) cutError() error {
	_, err := r.source.Cut(r.t.Context(), r.at, nil, r.limit)
	return err
}

func cells(rows []row) (all []string) {
	for _, r := range rows {
		all = append(all, r.Cell)
	}
	return all
}

// wantIDs checks that the rows are those of [from, to), each once, in any order.
func wantIDs(t *testing.T, rows []row, from, to int) {
	t.Helper()
	var want []string
	for id := from; id < to; id++ {
		want = append(want, strconv.Itoa(id))
	}
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(cells(rows)))); diff != "" {
		t.Fatalf("rows (-want +got):\n%s", diff)
	}
}

func jsonRow(id int) string { return fmt.Sprintf(`{"id": %d, "y": %d}`, id, id%2) }

// conform checks what every Source promises.
func conform(t *testing.T, start func(*testing.T) fixture) {
	t.Run("each row once, and the same in a replay", func(t *testing.T) {
		f := start(t)
		r := newReader(t, f.config)
		r.limit = Limit{Rows: 10, Bytes: 200}
		wantIDs(t, r.drain(nil), 0, 0)
		for id := 0; id < 40; id += 10 {
			f.write(id, id+10)
		}
		rows := r.drain(nil)
		if len(r.segments) < 4 || r.segments[0].Lag.Unit == "" || r.segments[len(r.segments)-1].Lag.Behind != 0 {
			t.Errorf("segments of up to 10 rows: %+v", r.segments)
		}
		f.write(40, 45)
		r.source = open(t, f.config) // a restart
		rows = append(rows, r.drain(nil)...)
		wantIDs(t, rows, 0, 45)
		places := map[Place]bool{}
		for _, row := range rows {
			places[row.Place] = true
		}
		if len(places) != len(rows) {
			t.Errorf("%d rows have %d places", len(rows), len(places))
		}
		var replay []row
		other := open(t, f.config)
		for _, s := range slices.Backward(r.segments) {
			replay = append(r.read(other, s), replay...)
		}
		if diff := cmp.Diff(rows, replay); diff != "" {
			t.Errorf("replay (-first +second):\n%s", diff)
		}
	})
	t.Run("latest is an end and a beginning", func(t *testing.T) {
		f := start(t)
		r, tail := newReader(t, f.config), newReader(t, f.config)
		r.limit.Rows = 7
		empty := must(r.source.Latest(t.Context()))(t)
		f.write(0, 20)
		latest := viaJSON(t, must(r.source.Latest(t.Context()))(t))
		f.write(20, 30)
		wantIDs(t, r.drain(&empty), 0, 0)
		wantIDs(t, r.drain(&latest), 0, 20)
		wantIDs(t, r.drain(&latest), 0, 0)
		wantIDs(t, r.drain(nil), 20, 30)
		tail.at = latest
		wantIDs(t, tail.drain(nil), 20, 30)
	})
	t.Run("seek", func(t *testing.T) { conformSeek(t, start(t)) })
	t.Run("deleted rows are an error", func(t *testing.T) {
		f := start(t)
		r := newReader(t, f.config)
		f.write(0, 10)
		s := must(r.source.Cut(t.Context(), r.at, nil, Limit{}))(t)
		f.expire()
		data, err := open(t, f.config).Read(t.Context(), s)
		if gone := new(GoneError); !errors.As(err, &gone) || gone.Offset == "" || param.KindOf(err) != param.Invalid {
			t.Errorf("got %v and %v, want a GoneError", data, err)
		}
	})
}
