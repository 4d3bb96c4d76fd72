package columnar

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
	"parley/internal/rows/table"
)

// textColumn returns a column of these cells, of which "-" is missing.
func textColumn(cells ...string) table.Column {
	c := table.Column{Text: []byte(strings.Join(cells, ""))}
	at := uint32(0)
	for _, cell := range cells {
		c.Start, c.Missing = append(c.Start, at), append(c.Missing, cell == "-")
		at += uint32(len(cell))
		c.End = append(c.End, at)
	}
	return c
}

// TestWrittenTypes has each type in both formats, and reads it again.
func TestWrittenTypes(t *testing.T) {
	s := Schema{ZeroBased: true, Cells: []string{"note, é"}, Truths: map[string]string{"loud": "TRUE", "python": "True", "note, é": "TRUE"}, Fields: []Field{
		{Name: "flag", Type: Bool}, {Name: "price", Type: Decimal(9, 2)}, {Name: "mass", Type: Decimal(18, 3)}, {Name: "long", Type: Decimal(38, 10)},
		{Name: "born", Kind: table.Time, Type: Day}, {Name: "local", Kind: table.Time, Type: LocalTime}, {Name: "utc", Kind: table.Time, Type: UTCTime},
		{Name: "note, é"}, {Name: "loud", Type: Bool}, {Name: "python", Type: Bool},
	}}
	const day = int64(86_400_000_000)
	b := &table.Batch{Rows: 3, Columns: []table.Column{
		textColumn("true", "false", "-"), textColumn("2.50", "-0.07", "-"), textColumn("1", "-123456789012345.678", "-"), textColumn("-1234567890123456789012345678.0123456789", "5", "-"),
		{Kind: table.Time, Times: []int64{-day, 20 * day, 0}, Missing: []bool{false, false, true}},
		{Kind: table.Time, Times: []int64{-1, 7, 0}, Missing: []bool{false, false, true}},
		{Kind: table.Time, Times: []int64{1, day, 0}, Missing: []bool{false, false, true}},
		textColumn("a", "", "-"), textColumn("TRUE", "FALSE", "-"), textColumn("False", "True", "-"),
	}}
	want := []string{
		`"true" "2.50" "1.000" "-1234567890123456789012345678.0123456789" -86400000000000 -1000 1000 "a" "TRUE" "False" `,
		`"false" "-0.07" "-123456789012345.678" "5.0000000000" 1728000000000000 7000 86400000000000 "" "FALSE" "True" `,
		"- - - - - - - - - - ",
	}
	for _, f := range formats {
		file := f.reopen(t, writeTable(t, f, s, b))
		got, err := readTable(file, nil)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got)\n%s", f.name, err, diff)
		}
		if diff := cmp.Diff(s.Cells, file.Schema().Cells) + cmp.Diff(s.Truths, file.Schema().Truths); diff != "" {
			t.Errorf("%s: cells (-want +got)\n%s", f.name, diff)
		}
		var types []string
		for _, field := range file.Schema().Fields {
			types = append(types, field.Type)
		}
		if got := strings.Join(types, " "); got != map[string]string{
			"arrow":   "bool decimal(9, 2) decimal(18, 3) decimal(38, 10) date32 timestamp[us] timestamp[us, tz=UTC] utf8 bool bool",
			"parquet": "boolean decimal(9,2) decimal(18,3) decimal(38,10) date timestamp(isadjustedtoutc=false,unit=micros) timestamp(isadjustedtoutc=true,unit=micros) string boolean boolean",
		}[f.name] {
			t.Errorf("%s: types %s", f.name, got)
		}
	}
}

// TestCellsThatDoNotFit are refused with their row.
func TestCellsThatDoNotFit(t *testing.T) {
	for _, c := range []struct{ kind, cell string }{
		{Bool, "truth"}, {Bool, ""}, {Decimal(4, 2), "123.45"}, {Decimal(4, 2), "1.234"}, {Decimal(4, 2), "x"}, {Decimal(4, 2), "1.-2"}, {Decimal(4, 2), ""},
	} {
		for _, f := range formats {
			w, err := f.create(new(strings.Builder), Schema{Fields: []Field{{Name: "c", Type: c.kind}}})
			if err != nil {
				t.Fatal(err)
			}
			err = w.Table(&table.Batch{Rows: 1, Columns: []table.Column{textColumn(c.cell)}})
			if param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), `row 1: column "c"`) {
				t.Errorf("%s: %q as %s: %v", f.name, c.cell, c.kind, err)
			}
		}
	}
	if newWriteColumn(&Field{Type: Decimal(39, 0)}).ID == DecimalType {
		t.Error("a decimal of 39 digits")
	}
}

// TestNoTexts has a page whose texts are all missing. Numbers of an empty dictionary would have a
// width that no reader takes.
func TestNoTexts(t *testing.T) {
	if data, ok := new(dictionaryEncoder).encode(nil, nil, 0); ok {
		t.Errorf("the page has a dictionary: %x", data)
	}
}
