package datashard

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
)

// filtered returns the labels of the rows that match a condition, and how many others there are.
func filtered(t *testing.T, source Source) (string, error) {
	source.Spec = fitting.Spec{Rules: feature.Rules, Features: []job.Feature{{Category: "x"}}, Missing: []string{"-9"}}
	d, err := Open(context.Background(), source, Options{})
	if err != nil {
		return "", err
	}
	defer d.Close()
	m, err := described(d.Describe(context.Background()))
	if err != nil {
		return "", err
	}
	return fmt.Sprint(all(t, d).Labels, m.Filtered), nil
}

func TestWhereOnText(t *testing.T) {
	dir := write(t,
		"a.csv", "y,x,city,day,ok,id\r\n1,0.1,\"O'Hare\nwest\",2024-01-31,True,9007199254740993\r\n\r\n2,NA,NA,2024-02-01T00:30:00+01:00,false,9007199254740992\r\n3,10,,2024/02/02,,1\r\n4,-9,b,,1,2",
		"a.jsonl", `{"y":1,"x":0.1,"city":"O'Hare\nwest","day":"2024-01-31","ok":true,"id":9007199254740993}
{"y":2,"x":null,"city":"NA","day":"2024-02-01T00:30:00+01:00","ok":false,"id":9007199254740992}
{"y":3,"x":10,"day":"2024/02/02","id":1}
{"y":4,"x":-9,"city":"b","ok":true,"id":2}`)
	for where, want := range map[string]string{
		"x = 0.1":                         "[1] 3",
		"not x > 9":                       "[1] 3",
		"x is null or y = 1":              "[1 2 4] 1",
		"city = 'NA' or city is null":     "[2 3] 2",
		"city > 'O''Hare'":                "[1 4] 2",
		"day < '2024-02-01'":              "[1 2] 2",
		"ok = true":                       "[1 4] 2",
		"id = 9007199254740993":           "[1] 3",
		"y = 3 and (city > 1 or x > 0)":   "[3] 3",
		"y between 2 and 3 and x != 1e+2": "[3] 3",
	} {
		for _, name := range []string{"a.csv", "a.jsonl"} {
			if got, err := filtered(t, Source{Path: job.Location(filepath.Join(dir, name)), Where: where, Select: []string{"y", "x"}}); got != want || err != nil {
				t.Errorf("%s where %s: %s, %v, want %s", name, where, got, err, want)
			}
		}
	}
}

func TestWhereOnPartitions(t *testing.T) {
	dir := t.TempDir()
	for key, content := range map[string]string{"k=1": parquetOf("x", 3), "k=2": parquetOf("x", 2000)} {
		if err := os.Rename(write(t, "a.parquet", content), filepath.Join(dir, key)); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := filtered(t, Source{Path: job.Location(dir), Where: "K = 1 and y > 2 or x in (600, 1999)", Select: []string{"y", "x"}}); got != "[3 600 1999] 2000" || err != nil {
		t.Error(got, err)
	}
}

func TestWhereErrors(t *testing.T) {
	dir := write(t, "a.csv", "y,x\n1,1\n2,\"a\nb\"\n3,3\n4,4,4\n", "one.csv", "x\n1\n2\n", "a.jsonl", "{\"y\":1,\"x\":1}\n", "a.parquet", parquetOf("x", 3), "a.svm", "1 1:1\n")
	for _, c := range []struct{ file, where, want string }{
		{"a.csv", "x > 0", `a.csv:3: where: x "a\nb" is not a number`},
		{"a.csv", "y = 1", "a.csv:6"}, // a malformed row stays, with its line
		{"a.csv", "z = 1", `no column "z" (the columns are y, x)`},
		{"a.jsonl", "y = 1 or z = 1", `no column "z"`},
		{"a.parquet", "y = 1 or z = 1", `no column "z"`},
		{"a.parquet", "x > '1'", "write a number without quotes"},
		{"a.parquet", "x > 5", "that meets the condition x > 5"},
		{"one.csv", "x > 5", "that meets the condition x > 5"},
		{"a.svm", "y = 1", "has no named columns"},
	} {
		if got, err := filtered(t, Source{Path: job.Location(filepath.Join(dir, c.file)), Where: c.where}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s where %s: %s, %v, want %s", c.file, c.where, got, err, c.want)
		}
	}
}

func TestWhereFollowsDecimalCommas(t *testing.T) {
	dir := write(t, "a.csv", "y;x;rent\n1;0,5;850\n2;1,25;1.042\n3;2,5;990\n4;0,75;1.500\n")
	for where, want := range map[string]string{"rent < 1000": "[1 3] 2", "x > 1 and rent > 1000": "[2] 3", "x = '0,5'": "[1] 3"} {
		if got, err := filtered(t, Source{Path: job.Location(dir + "/a.csv"), Format: "csv", Where: where}); got != want || err != nil {
			t.Errorf("%s: %s, %v, want %s", where, got, err, want)
		}
	}
}

func TestWhereFollowsTheTypesOfFiles(t *testing.T) {
	type row struct {
		Y    float64 `parquet:"y"`
		X    float32 `parquet:"x"`
		Code string  `parquet:"code"`
	}
	var typed bytes.Buffer
	if err := parquet.Write(&typed, []row{{1, 0.3, "199"}, {2, 4.1, "3"}}); err != nil {
		t.Fatal(err)
	}
	dir := write(t, "a.parquet", typed.String(), "a.csv", "y,x,code\n1,0.3,199\n2,4.1,3\n",
		"a.jsonl", `{"y":1,"x":0.3,"code":"199"}`+"\n"+`{"y":2,"x":4.1,"code":"3"}`)
	const refused = "write a number without quotes"
	for _, c := range []struct{ name, where, want string }{
		{"a.parquet", "x >= 4.1", "[2] 1"},
		{"a.parquet", "x in (0.3, 5)", "[1] 1"},
		{"a.parquet", "code <= '20'", "[1] 1"},
		{"a.jsonl", "code <= '20'", "[1] 1"},
		{"a.jsonl", "x <= '20'", refused},
		{"a.csv", "x <= '20'", refused},
	} {
		got, err := filtered(t, Source{Path: job.Location(filepath.Join(dir, c.name)), Where: c.where, Select: []string{"y", "x"}})
		if !strings.Contains(fmt.Sprint(got, err), c.want) {
			t.Errorf("%s where %s: %s, %v, want %s", c.name, c.where, got, err, c.want)
		}
	}
}
