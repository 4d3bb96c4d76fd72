package offline

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
	"parley/predict/recommend"
)

// OfEvents returns the input prepared for ReadEvents: labeled, and with the model's user and item columns kept.
func (in Input) OfEvents(m *recommend.Model) Input {
	in.Keep, in.Labeled = []string{m.User, m.Item}, true
	return in
}

// Events are the rows of a dataset by user, in the order of the users' first rows.
type Events struct {
	Users    dictionary.Dictionary
	Requests []recommend.Request
	// Histories is nil unless the dataset is a subset. It then has the events outside the subset, for each request.
	Histories [][]recommend.Event
	// UnknownUsers and UnknownItems count the distinct ids that the model does not have.
	UnknownUsers, UnknownItems int
	Bad                        int64 // rows that were left out
	Omitted                    int64 // as in Notes
	Warnings                   []string
}

// ReadEvents reads all rows into memory, where each takes 8 bytes.
func (d *Dataset) ReadEvents(ctx context.Context, m *recommend.Model) (*Events, error) {
	e := new(Events)
	var unknown dictionary.Dictionary
	var id []byte
	notes, err := d.Read(ctx, Unit{Rows: d.Rows}, func(b *Batch) error {
		for row := range b.Cells.Rows {
			id = m.ID(b.Cells.Columns[0].AppendText(id[:0], row))
			if b.BadRow(row) != nil || len(id) == 0 {
				continue
			}
			request := e.requestOf(m, id)
			if b.Features.IsEvent(row) {
				request.Events = append(request.Events, eventOf(m, b, row, &unknown))
			}
		}
		return nil
	})
	e.UnknownItems, e.Bad = unknown.Len(), notes.Bad
	e.Omitted, e.Warnings = notes.Omitted, d.fileWarnings()
	if notes.Bad > 0 {
		e.Warnings = append(e.Warnings, fmt.Sprintf("%d of %d rows are bad and were left out; the first is %s", notes.Bad, d.Rows, describe(notes.FirstBad)))
	}
	if err == nil && d.IsSubset() {
		err = d.readHistories(ctx, m, e, &unknown)
	}
	return e, err
}

// eventOf returns the event of a row. Items that the model lacks are numbered by unknown.
func eventOf(m *recommend.Model, b *Batch, row int, unknown *dictionary.Dictionary) recommend.Event {
	_, item, weight := b.Features.Event(row)
	if item < 0 {
		item = m.Items.Len() + unknown.Add(m.ID(b.Cells.Columns[1].AppendText(nil, row)))
	}
	return recommend.Event{Item: uint32(item), Weight: weight}
}

// readHistories reads the rows a second time, and keeps the events outside the subset of the users within it.
func (d *Dataset) readHistories(ctx context.Context, m *recommend.Model, e *Events, unknown *dictionary.Dictionary) error {
	whole, err := Adopt(d.Model, d.input, d.set)
	if err != nil {
		return err
	}
	whole.MaxBadRows = d.MaxBadRows
	e.Histories = make([][]recommend.Event, len(e.Requests))
	var id []byte
	_, err = whole.Read(ctx, Unit{Rows: d.Rows}, func(b *Batch) error {
		for row := range b.Cells.Rows {
			if b.BadRow(row) != nil || !b.Features.IsEvent(row) || d.Reads(b.Features.FirstRow+int64(row), 1) {
				continue
			}
			id = m.ID(b.Cells.Columns[0].AppendText(id[:0], row))
			if user := e.Users.Find(id); user >= 0 {
				e.Histories[user] = append(e.Histories[user], eventOf(m, b, row, unknown))
			}
		}
		return nil
	})
	return err
}

func (e *Events) requestOf(m *recommend.Model, id []byte) *recommend.Request {
	i := e.Users.Add(id)
	if i == len(e.Requests) {
		e.Requests = append(e.Requests, recommend.Request{User: m.Users.Find(id)})
		if e.Requests[i].User < 0 {
			e.UnknownUsers++
		}
	}
	return &e.Requests[i]
}

// idSource is Input.source for a list of ids. It does not depend on the model. A file whose name indicates no format is
// read as one id per line.
func (in Input) idSource() datashard.Source {
	s := datashard.Source{Path: in.Path, Format: in.Format, Encoding: in.Encoding, Columns: in.Columns, Where: in.Where,
		Version: job.TableVersion(in.Version), AsOf: in.AsOf, Unlabeled: true, Fitted: new(datashard.FittedInput)}
	if s.Format == "" {
		s.Format = job.FormatAt(in.Path.Full(), s.Partitions())
	}
	if s.Format == "" {
		s.Format, s.FormatByName = "text", true
	}
	return s
}

// ReadIDs returns the distinct ids of a dataset with Input.IDColumns, in the order of their first rows. The first line of
// a text is a header if it names one of these columns, and is none of the known ids.
func (d *Dataset) ReadIDs(ctx context.Context, known *dictionary.Frozen) (*dictionary.Dictionary, error) {
	column, lines, err := d.idColumn()
	if err != nil {
		return nil, err
	}
	ids := new(dictionary.Dictionary)
	return ids, d.set.Cells(ctx, []int{column}, func(b *table.Batch, first int64) error {
		if len(b.Bad) > 0 {
			return d.set.ErrorAt(ctx, first+int64(b.Bad[0].Row), b.Bad[0].Reason)
		}
		var id []byte
		for row := range b.Rows {
			id = b.Columns[0].AppendText(id[:0], row)
			header := lines && ids.Len() == 0 && known.Find(id) < 0 && d.namesIDColumn(id)
			switch {
			case header && !slices.Contains(d.input.IDColumns, string(id)):
				return d.set.ErrorAt(ctx, first+int64(row), "this is the header of a table: give the file the extension .csv or .tsv")
			case header, lines && len(id) == 0:
			case len(id) == 0:
				return d.set.ErrorAt(ctx, first+int64(row), "the id is missing: fill it in, or remove the row")
			default:
				ids.Add(id)
			}
		}
		return nil
	})
}

func (d *Dataset) namesIDColumn(line []byte) bool {
	cells := bytes.FieldsFunc(line, func(c rune) bool { return strings.ContainsRune(",;\t\"", c) })
	return slices.ContainsFunc(cells, func(cell []byte) bool { return slices.Contains(d.input.IDColumns, string(cell)) })
}

// idColumn returns the position of the column with the ids, and whether these are the lines of a text.
func (d *Dataset) idColumn() (column int, lines bool, err error) {
	names := d.set.Schema().Columns()
	for _, name := range d.input.IDColumns {
		if i := slices.Index(names, d.set.Schema().Spelling(name)); i >= 0 {
			return i, false, nil
		}
	}
	if slices.Equal(names, []string{"text"}) {
		return 0, true, nil
	}
	return 0, false, param.Errorf(param.Invalid, "%s: has no column %s (the columns are %.200s): rename the column with the ids, "+
		"or give a .txt file with one id per line", d.Path(), table.Quote(d.input.IDColumns[0]), strings.Join(names, ", "))
}
