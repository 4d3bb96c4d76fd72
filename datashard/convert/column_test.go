package convert

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard"
	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/parse/cell"
)

// typesOf returns the types of the columns of an arrow or parquet file, and the columns of
// text whose cells tell what they are.
func typesOf(t *testing.T, path string) (types map[string]string, cells []string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	open := columnar.OpenParquet
	if strings.HasSuffix(path, ".arrow") {
		open = columnar.OpenArrow
	}
	f, err := open(bytes.NewReader(data), int64(len(data)), path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	types = map[string]string{}
	for _, field := range f.Schema().Fields {
		types[field.Name] = field.Type
	}
	return types, f.Schema().Cells
}

// columnsOfText are columns of two cells, with the type that they have in Parquet.
var columnsOfText = []struct{ name, one, two, want string }{
	{"whole", "5", "-17", "int64"},
	{"gap", "5", "", "int64"},
	{"na", "NA", "12", "int64"},
	{"price", "2.50", "3.75", "double"},
	{"mixed", "2", "2.50", "double"},
	{"german", `"1.234,5"`, `"2,25"`, "double"},
	{"euro", "€2.50", "€3.75", "string"},
	{"share", "12%", "7%", "string"},
	{"zip", "02138", "90210", "string"},
	{"id", "12345678901234567", "12345678901234568", "int64"},
	{"hash", "18446744073709551615", "1", "string"},
	{"flag", "true", "false", "boolean"},
	{"flags", "True", "False", "boolean"},
	{"loud", "FALSE", "FALSE", "boolean"},
	{"both", "True", "false", "string"},
	{"day", "2024-01-31", "2024-02-29", "date"},
	{"german day", "31.12.2024", "01.02.2024", "date"},
	{"either day", "03/04/2024", "05/06/2024", "string"},
	{"far", "9999-12-31", "2024-01-31", "date"},
	{"far time", "9999-12-31 23:59:59", "0001-01-01 00:00:00", "timestamp(isadjustedtoutc=false,unit=micros)"},
	{"local", "2024-01-31 07:05", "2024-02-01 00:00:00.25", "timestamp(isadjustedtoutc=false,unit=micros)"},
	{"midnight", "2024-01-31 00:00", "2024-02-01 00:00", "timestamp(isadjustedtoutc=false,unit=micros)"},
	{"utc", "2024-01-31T07:05:00Z", "2024-02-01T00:00:00+00:00", "timestamp(isadjustedtoutc=true,unit=micros)"},
	{"summer", "2024-01-31T07:05:00+01:00", "2024-07-01T07:05:00+02:00", "string"},
	{"nanos", "2024-01-31T07:05:00.123456789", "2024-07-01T07:05:00", "string"},
	{"name", "Ulm", "12", "string"},
	{"nothing", "", "", "string"},
}

// TestTypes converts text to typed files, and these to others: all keep the types.
func TestTypes(t *testing.T) {
	var lines [3]strings.Builder
	want := map[string]string{}
	for i, c := range columnsOfText {
		for j, cell := range []string{c.name, c.one, c.two} {
			if i > 0 {
				lines[j].WriteByte(',')
			}
			lines[j].WriteString(cell)
		}
		want[c.name] = c.want
	}
	path := put(t, "s.csv", lines[0].String()+"\n"+lines[1].String()+"\n"+lines[2].String()+"\n")
	_, path = convert(t, datashard.Source{Path: job.Location(path)}, "x.parquet", Options{})
	types, cells := typesOf(t, path)
	if diff := cmp.Diff(want, types); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
	_, arrow := convert(t, datashard.Source{Path: job.Location(path)}, "x.arrow", Options{})
	_, again := convert(t, datashard.Source{Path: job.Location(arrow)}, "x.parquet", Options{})
	sameTypes, sameCells := typesOf(t, again)
	if diff := cmp.Diff(want, sameTypes) + cmp.Diff(cells, sameCells); diff != "" {
		t.Errorf("by way of arrow: (-want +got)\n%s", diff)
	}
}

// TestDecimalsStayDecimals has a type that only typed files have.
func TestDecimalsStayDecimals(t *testing.T) {
	_, text := convert(t, datashard.Source{Path: job.Location(put(t, "s.csv", "price,names\n2.50,a\n3,b\n"))}, "x.parquet", Options{})
	if types, _ := typesOf(t, text); types["price"] != "double" {
		t.Fatal(types)
	}
	var b bytes.Buffer
	w, err := columnar.NewParquetWriter(&b, columnar.Schema{Fields: []columnar.Field{{Name: "price", Type: columnar.Decimal(7, 2)}, {Name: "code"}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Table(batchOf([]string{"2.50", "-3.75"}, []string{"12", "13"})); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	source := datashard.Source{Path: job.Location(put(t, "s.parquet", b.String()))}
	for target, want := range map[string]map[string]string{
		"x.parquet": {"price": "decimal(7,2)", "code": "string"}, "x.arrow": {"price": "decimal(7, 2)", "code": "utf8"},
	} {
		_, path := convert(t, source, target, Options{})
		types, cells := typesOf(t, path)
		if diff := cmp.Diff(want, types); diff != "" || cells != nil {
			t.Errorf("%s: cells %v, types (-want +got)\n%s", target, cells, diff)
		}
	}
	if _, text, err := run(t, source, "x.jsonl", Options{}); err != nil || text != "{\"price\":2.50,\"code\":\"12\"}\n{\"price\":-3.75,\"code\":\"13\"}\n" {
		t.Errorf("%v %s", err, text)
	}
}

// TestCategoricalStaysCategorical: integers with pandas' categorical dtype are categories in the new file too.
func TestCategoricalStaysCategorical(t *testing.T) {
	path := "../testdata/categorical.parquet"
	for _, target := range []string{"x.arrow", "x.parquet"} {
		_, path = convert(t, datashard.Source{Path: job.Location(path)}, target, Options{})
		kinds := open(t, datashard.Source{Path: job.Location(path), Spec: fitting.Spec{Rules: feature.Rules}}).Schema().Kinds()
		if kinds["zone"] != string(cell.AsCategory) || kinds["size"] != string(cell.AsNumber) {
			t.Errorf("%s: %v, want zone categorical and size numeric", target, kinds)
		}
	}
}

// TestNumbersInJSON keeps numbers numbers, whatever stands for missing ones.
func TestNumbersInJSON(t *testing.T) {
	source := datashard.Source{Path: job.Location(put(t, "s.csv", "a,b,c,d\n1,.5,\"1.234,50\",007\nNA,,\"2,5\",1\n\"\",+3,,2\n"))}
	const want = `{"a":1,"b":0.5,"c":"1.234,50","d":"007"}` + "\n" + `{"a":null,"b":null,"c":"2,5","d":"1"}` + "\n" + `{"a":null,"b":3,"c":null,"d":"2"}` + "\n"
	if _, text, err := run(t, source, "x.jsonl", Options{}); err != nil || text != want {
		t.Errorf("%v\n got %s\nwant %s", err, text, want)
	}
}

func TestThousandsKeepTheirValue(t *testing.T) {
	source := datashard.Source{Path: job.Location(put(t, "rents.csv", "area;rent\n60,5;1.042\n51,5;850\n"))}
	for _, name := range []string{"a.jsonl", "a.parquet"} {
		_, path := convert(t, source, name, Options{})
		if _, rows := cellsOf(t, datashard.Source{Path: job.Location(path)}); rows[0][1] != "1042" {
			t.Errorf("%s has the rows %q", name, rows)
		}
	}
}
