package stream

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/datashard/format/jsonl"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/charset"
)

// message is a message of Kafka or a record of Kinesis.
type message struct {
	value    []byte
	offset   int64
	sequence string  // of Kinesis, in place of the offset
	schemaID *[]byte // from a header of Kafka; a pointer, since few messages have one
}

// messageFormats are the formats in which a message can be a row.
var messageFormats = []string{"avro", "csv", "jsonl", "libsvm", "text", "tsv", "vw"}

// messageCodec turns the messages of a segment into one file, in which each is one row.
type messageCodec struct {
	name     string // of the stream, without secrets
	format   string
	header   []byte // the row of column names, which some producers send with a file's rows
	comma    byte   // of csv and tsv
	registry *registry
	subject  string // under which the registry has the schemas by default, if that is known
	// describe is the format of a place, given its partition and offset.
	describe string
}

func newMessageCodec(c Config, name, registryURL, describe string) (m *messageCodec, err error) {
	m = &messageCodec{name: name, format: c.Format, describe: describe}
	switch {
	case c.Format == "":
		return nil, param.Errorf(param.Invalid, "%s: the format of the messages is not given: set format to one of %s", name, strings.Join(messageFormats, ", "))
	case !slices.Contains(messageFormats, c.Format):
		return nil, param.Errorf(param.Invalid, "%s: messages cannot have the format %s: set format to one of %s", name, c.Format, strings.Join(messageFormats, ", "))
	case c.Format == "avro":
		m.registry, err = newRegistry(c, name, registryURL)
	case job.IsDelimited(c.Format) && len(c.Columns) == 0:
		return nil, param.Errorf(param.Invalid, "%s: %s messages have no header: name their cells in columns", name, c.Format)
	case job.IsDelimited(c.Format):
		m.comma = map[string]byte{"csv": ',', "tsv": '\t'}[c.Format]
		m.header = []byte(strings.Join(c.Columns, string(m.comma)))
	}
	return m, err
}

func (m *messageCodec) close() {
	if m.registry != nil {
		m.registry.close()
	}
}

func (m *messageCodec) place(partition string, of *message) Place {
	offset := of.sequence
	if offset == "" {
		offset = strconv.FormatInt(of.offset, 10)
	}
	return Place{Partition: partition, Offset: offset, Name: m.name + ", " + fmt.Sprintf(m.describe, partition, offset)}
}

// interleaved is the approximate number of messages in one round of interleaving, to which each partition contributes
// its share.
const interleaved = 64

// encode returns the data of a segment, given the messages of each range. It interleaves the ranges, since
// a producer may partition by something that predicts the label.
func (m *messageCodec) encode(ctx context.Context, s Segment, messages [][]message) (*Data, error) {
	count, size := 0, 0
	for _, some := range messages {
		for _, one := range some {
			size += len(one.value) + 1
		}
		count += len(some)
	}
	f := m.newFile(s, count, size)
	for turn, turns := 0, count/interleaved+1; turn < turns; turn++ {
		for i, some := range messages {
			for j := len(some) * turn / turns; j < len(some)*(turn+1)/turns; j++ {
				if err := f.add(ctx, i, &some[j]); err != nil {
					return nil, err
				}
			}
		}
	}
	if len(f.rows) > 0 {
		f.data.add(newSection(m.name, bytes.NewReader(f.text), int64(len(f.text))), f.placeOf)
	}
	if f.data.format == "jsonl" {
		f.data.Encoded = encodedColumns(f.text)
	}
	return f.data, nil
}

// messageFile is the text that messages are appended to.
type messageFile struct {
	*messageCodec
	data    *Data
	text    []byte
	lines   int64
	segment Segment
	schemas map[string]writerSchema // by ID, as messages have it
	// These say where each row came from. Only Kinesis has sequences.
	rows      []messageRow
	sequences []string
}

// messageRow has no pointers, since the garbage collector would scan them for as long as the segment is in use.
type messageRow struct {
	line, offset int64
	from         int // in the segment's ranges
}

// newFile starts the text with a neutral prefix, so that datashard cannot mistake the first message for a header or for
// the magic number of a file type.
func (m *messageCodec) newFile(s Segment, count, size int) *messageFile {
	f := &messageFile{messageCodec: m, segment: s, schemas: map[string]writerSchema{},
		data: &Data{name: m.name, format: m.format, encoding: charset.UTF8}, text: make([]byte, 0, size+64), rows: make([]messageRow, 0, count)}
	switch m.format {
	case "csv", "tsv":
		f.text, f.lines = fmt.Appendf(f.text, "sep=%c\n", m.comma), 1
	case "text":
		f.text = append(f.text, ' ')
	case "avro":
		f.data.format = "jsonl"
		fallthrough
	default:
		f.text, f.lines = append(f.text, '\n'), 1
	}
	return f
}

func (f *messageFile) placeOf(line int64) Place {
	i := max(0, sort.Search(len(f.rows), func(i int) bool { return f.rows[i].line > line })-1)
	m := message{offset: f.rows[i].offset}
	if f.sequences != nil {
		m.sequence = f.sequences[i]
	}
	return f.place(f.segment.Ranges[f.rows[i].from].Partition, &m)
}

// add appends a message as a row, or rejects it.
func (f *messageFile) add(ctx context.Context, from int, m *message) (err error) {
	value, reason := m.value, ""
	if f.registry != nil {
		var text []byte
		text, reason, err = f.avroToJSON(ctx, m)
		if err != nil {
			return err
		} else if reason == "" {
			value = text
		}
	}
	if value = f.trim(value); f.header != nil && bytes.Equal(value, f.header) {
		return nil
	}
	if reason == "" && f.segment.UsesLayout() && f.segment.Layout.Connect && f.data.format == "jsonl" && mayBeConnect(value) {
		f.data.Connect = true
		var isRow bool
		value, isRow = fromConnect(value)
		if !isRow {
			return nil
		}
	}
	if reason == "" {
		reason = f.check(value)
	}
	if reason != "" {
		f.data.Rejected = append(f.data.Rejected, Rejected{Place: f.place(f.segment.Ranges[from].Partition, m), Reason: reason, Text: excerpt(value)})
		return nil
	}
	f.lines++
	if f.rows = append(f.rows, messageRow{f.lines, m.offset, from}); m.sequence != "" {
		f.sequences = append(f.sequences, m.sequence)
	}
	f.text = append(append(f.text, value...), '\n')
	for row := f.text[len(f.text)-len(value)-1 : len(f.text)-1]; ; {
		i := bytes.IndexByte(row, '\n')
		if i < 0 {
			return nil
		}
		if f.comma != 0 { // in quotes
			f.lines++
		} else {
			row[i] = ' '
		}
		row = row[i+1:]
	}
}

// excerpt returns the beginning of a malformed row.
func excerpt(row []byte) string {
	const shown = 1 << 10
	return strings.ToValidUTF8(string(row[:min(len(row), shown)]), "\uFFFD")
}

// trim removes what surrounds a row: line ends, a byte order mark, and the schema ID that Confluent's
// serializer puts before JSON.
func (m *messageCodec) trim(value []byte) []byte {
	if len(value) > 5 && value[0] == 0 && value[5] == '{' && m.format == "jsonl" {
		value = value[5:]
	}
	value = bytes.TrimPrefix(value, []byte("\xEF\xBB\xBF"))
	return bytes.Trim(value, "\r\n")
}

// check says why a message would not be exactly one row, or would change how other rows are read. All other
// faults are found when the rows are parsed.
func (f *messageFile) check(value []byte) (reason string) {
	switch text := bytes.TrimSpace(value); {
	case bytes.IndexByte(value, 0) >= 0:
		return "the message has a NUL byte, so it is binary data or UTF-16: send text in UTF-8, or set format to avro"
	case f.format == "text":
	case len(text) == 0:
		return "the message is empty: send one row per message"
	case f.comma != 0:
		return checkCells(value, f.comma)
	case f.data.format == "jsonl":
		// datashard infers the columns from the start of the file, so the first row must be valid and have a field.
		if text[0] != '{' || len(f.rows) == 0 && !json.Valid(text) {
			return "the message is not a JSON object: send one object per message"
		} else if len(f.rows) == 0 && len(jsonl.Fields(append(bytes.ReplaceAll(text, []byte{'\n'}, []byte{' '}), '\n'))) == 0 {
			return "the message has no string or numeric field: add at least one"
		}
	case bytes.IndexByte(value, '\n') >= 0:
		return "the message has several lines: send one row per message"
	case text[0] == '#':
		return "the message is a comment: send one row per message"
	}
	return ""
}

// checkCells is check for csv and tsv.
func checkCells(row []byte, comma byte) (reason string) {
	if (row[0] == comma || row[0] == ' ') && len(bytes.Trim(row, " "+string(comma))) == 0 {
		return "all cells of the message are empty: send one row per message"
	}
	if !utf8.Valid(row) {
		return "the message is not UTF-8: convert it"
	}
	if bytes.IndexByte(row, '"') < 0 && bytes.IndexByte(row, '\n') < 0 {
		return ""
	}
	for i, begins := 0, true; i < len(row); i++ {
		switch {
		case row[i] == '\n':
			return "the message has several lines: send one row per message, and put cells with newlines in quotes"
		case row[i] == '"' && begins:
			for ; i < len(row) && row[i] == '"'; i++ { // a doubled quote closes and opens
				n := bytes.IndexByte(row[i+1:], '"')
				if i += n + 1; n < 0 {
					return "a quote is not closed: close it, and write a quote within a cell twice"
				}
			}
			if i < len(row) && row[i] != comma {
				return "text follows a closing quote: write a quote within a cell twice"
			}
		default:
			begins = row[i] == comma
		}
	}
	return ""
}
