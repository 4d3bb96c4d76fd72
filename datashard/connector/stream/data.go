package stream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/datashard"
	"parley/datashard/connector/lake"
	"parley/datashard/connector/objectstore"
	"parley/datashard/format/avro"
	"parley/internal/job"
	"parley/internal/param"
)

// Data is the rows of a segment, as files that datashard decodes. It is safe for concurrent use.
type Data struct {
	// Rejected are the messages that are not exactly one row in their format, in order. They are left out of the
	// dataset, and count toward the job's bad rows.
	Rejected []Rejected
	// Schemas are the writer schemas of the Avro messages, in order of first occurrence.
	Schemas []*avro.Schema
	// Encoded are the columns of messages that look like decimals in base64.
	Encoded []string
	// Connect says that some messages may come from Kafka Connect, and so need its decimals and change events handled.
	Connect bool
	// Warnings are about the source as a whole.
	Warnings []param.Warning

	name, format string
	files        datashard.Selection
	places       map[string]func(line int64) Place // by the name of a file
	closers      []io.Closer
	size         Size

	encoding string // of the files, as in datashard.Source
}

// Size is what a Data takes up.
type Size struct {
	Bytes  int64 // as stored
	Memory int64 // those of the bytes that are in memory
	Files  int   // that are open; a table counts as one
}

// Size returns what the rows take up.
func (d *Data) Size() Size { return d.size }

// Append takes over the rows of a later segment, without its rejected messages. It is not safe for concurrent use.
func (d *Data) Append(more *Data) {
	size := Size{d.size.Bytes + more.size.Bytes, d.size.Memory + more.size.Memory, d.size.Files + more.size.Files}
	if d.Empty() {
		*d = *more
		d.Rejected = nil
		return
	}
	d.closers = append(d.closers, more.closers...)
	for _, file := range more.files.Objects {
		name := file.Name()
		place := more.places[name]
		if place != nil { // an earlier segment may have other lines under the same name
			name = annotated(name, fmt.Sprint("part ", len(d.files.Objects)+1))
			file = newSection(name, file, file.Size())
		}
		d.add(file, place)
	}
	if t := more.files.Table; t != nil {
		earlier := d.files.Table
		// Data files refer to columns by position. If the positions have changed, only the later files are kept.
		shared := t.Columns[:min(len(t.Columns), len(earlier.Columns))]
		if slices.EqualFunc(shared, earlier.Columns, func(a, b lake.Column) bool { return a.Name == b.Name }) {
			t.Parts = append(earlier.Parts, t.Parts...)
		}
		d.files.Table = t
	}
	d.size = size
}

// annotated inserts a note into a file name, before the suffix, which must stay because it determines the format.
func annotated(name, note string) string {
	suffix := path.Ext(name)
	return fmt.Sprintf("%s (%s)%s", strings.TrimSuffix(name, suffix), note, suffix)
}

// Rejected is a malformed message.
type Rejected struct {
	Place  Place
	Reason string
	Text   string // its beginning
}

// Place says where a row is in its stream.
type Place struct {
	Partition string // or a file
	Offset    string // a Kafka offset, a Kinesis sequence number, or the line or row of a file
	Name      string // both, with the stream, as messages give them
}

// String returns the name of the place.
func (p Place) String() string { return p.Name }

func placeInFile(file string, line int64) Place {
	n := strconv.FormatInt(line, 10)
	return Place{Partition: file, Offset: n, Name: file + ":" + n}
}

// Empty reports whether there is nothing to decode. Files without rows, such as a header alone, are not
// detected here: the scan of their dataset returns datashard.ErrNoRows.
func (d *Data) Empty() bool {
	return len(d.files.Objects) == 0 && (d.files.Table == nil || len(d.files.Table.Parts) == 0)
}

// Start is datashard.Start for these rows. It sets the source's path, format and encoding. The caller closes
// the scanner before the data.
func (d *Data) Start(ctx context.Context, source datashard.Source, options datashard.Options) (*datashard.Scanner, error) {
	source.Path, source.Format = job.Location(d.name), d.format
	source.Encoding = d.encoding
	listing, err := datashard.ListSelection(ctx, source, options, d.files)
	if err != nil {
		return nil, err
	}
	return datashard.NewScanner(ctx, listing)
}

// Place returns the place of a row, given the file and the line that the dataset reports.
func (d *Data) Place(file string, line int64) Place {
	if place := d.places[file]; place != nil {
		return place(line)
	}
	return placeInFile(file, line)
}

// Translate replaces each FILE:LINE in a message of the dataset by the place in the stream.
func (d *Data) Translate(message string) string {
	for file, place := range d.places {
		message = regexp.MustCompile(regexp.QuoteMeta(file)+`:\d+`).ReplaceAllStringFunc(message, func(found string) string {
			line, _ := strconv.ParseInt(found[len(file)+1:], 10, 64)
			return place(line).Name
		})
	}
	return message
}

// Explain is Translate for an error, which may be nil. It keeps the kind and the wrapped errors.
func (d *Data) Explain(err error) error {
	if err == nil {
		return nil
	}
	return &param.Error{Kind: param.KindOf(err), Err: translated{err, d.Translate(err.Error())}}
}

type translated struct {
	error
	message string
}

func (t translated) Error() string { return t.message }
func (t translated) Unwrap() error { return t.error }

// Close releases the files.
func (d *Data) Close() (err error) {
	for _, c := range d.closers {
		err = errors.Join(err, c.Close())
	}
	return err
}

// add appends a file. place maps its line numbers to places in the stream, and is nil if they need no mapping.
func (d *Data) add(file objectstore.Object, place func(line int64) Place) {
	d.files.Objects = append(d.files.Objects, borrowed{file})
	d.size.Files++
	d.size.Bytes += file.Size()
	if len(d.closers) == 0 { // without an open file, the bytes are in memory
		d.size.Memory += file.Size()
	}
	if place == nil {
		return
	}
	if d.places == nil {
		d.places = map[string]func(int64) Place{}
	}
	d.places[file.Name()] = place
}

// borrowed is an object that outlives the datasets that read it.
type borrowed struct{ objectstore.Object }

func (borrowed) Close() error { return nil }

// section is a objectstore.Object of some bytes that need no closing.
type section struct {
	name string
	*io.SectionReader
}

func newSection(name string, r io.ReaderAt, size int64) section {
	return section{name, io.NewSectionReader(r, 0, size)}
}

func (s section) Name() string     { return s.name }
func (s section) Sequential() bool { return false }
func (s section) Close() error     { return nil }
func (s section) Stream(context.Context) io.ReadCloser {
	return io.NopCloser(io.NewSectionReader(s.SectionReader, 0, s.Size()))
}
