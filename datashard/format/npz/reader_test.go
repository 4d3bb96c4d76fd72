package npz

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"

	"parley/internal/param"
)

// arrays has the contents of an archive by name: slices of numbers, or text. A nil one is left out.
type arrays map[string]any

// file returns the archive of a matrix of 3 rows and 7 columns, with some arrays changed.
func (changes arrays) file(t *testing.T) []byte {
	all := arrays{"format": "csr", "shape": []int64{3, 7}, "indptr": []int32{0, 2, 2, 3}, "indices": []int32{0, 4, 2},
		"data": []float32{1, 2.5, -3}}
	maps.Copy(all, changes)
	kinds := map[string]string{"[]int8": "|i1", "[]int32": "<i4", "[]int64": "<i8", "[]float32": "<f4", "[]float64": "<f8",
		"[]complex64": "<c8"}
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for name, elements := range all {
		a := Array{Name: name, Kind: "|S3", Shape: Shape()}
		if elements == nil {
			continue
		} else if text, ok := elements.(string); ok {
			elements = []byte(text)
		} else {
			a.Kind = kinds[fmt.Sprintf("%T", elements)]
			a.Shape = Shape(int64(reflect.ValueOf(elements).Len()))
		}
		a.Data = func(w io.Writer) error { return binary.Write(w, binary.LittleEndian, elements) }
		if err := a.Write(z); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// entries lists the entries of a file as row,column=value, and then each row's label*weight.
func entries(file []byte) (text string, err error) {
	m, err := Open(bytes.NewReader(file), int64(len(file)), "x")
	if err != nil {
		return "", err
	}
	err = m.EachEntry(func(row, column uint64, value float64) error {
		text += fmt.Sprintf("%d,%d=%v ", row, column, value)
		return nil
	})
	for row := int64(0); row < m.Rows && err == nil && m.HasLabels(); row++ {
		var label, weight float64
		label, weight, err = m.NextRow()
		text += fmt.Sprintf("%v*%v ", label, weight)
	}
	return text, err
}

const byRows = "0,0=1 0,4=2.5 2,2=-3 "

func TestReadLayouts(t *testing.T) {
	for want, changes := range map[string]arrays{
		byRows:                     {"indptr": []int64{0, 2, 2, 3}, "data": []float64{1, 2.5, -3}},
		"0,0=1 0,4=0 2,2=-128 ":    {"data": []int8{1, 0, -128}},
		"0,1=1 2,1=2.5 1,4=-3 ":    {"format": "csc", "indptr": []int32{0, 0, 2, 2, 2, 3, 3, 3}, "indices": []int32{0, 2, 1}},
		"2,6=1 0,0=2.5 2,6=-3 ":    {"format": "coo", "row": []int32{2, 0, 2}, "col": []int32{6, 0, 6}},
		"1,5=1 0,3=2.5 2,4=-3 ":    {"format": "coo", "coords": []int32{1, 0, 2, 5, 3, 4}},
		byRows + "1*2 0*1 -1*0.5 ": {"labels": []int32{1, 0, -1}, "weights": []float32{2, 1, 0.5}},
	} {
		if got, err := entries(changes.file(t)); err != nil || got != want {
			t.Errorf("%v: got %q, %v, want %q", changes, got, err, want)
		}
	}
}

func TestReadMalformed(t *testing.T) {
	for want, changes := range map[string]arrays{
		"is not a sparse matrix":          {"format": nil},
		`has the layout "dia"`:            {"format": "dia"},
		"has 1 dimensions":                {"shape": []int64{3}},
		"has values of the type <c8":      {"data": []complex64{1, 2, 3}},
		"has -3 rows":                     {"shape": []int64{-3, 7}},
		"has 2 labels, but 3 rows":        {"labels": []int32{1, 0}},
		"its labels include +Inf":         {"labels": []float64{1, math.Inf(1), 0}},
		"row 0 has the value 1e+39":       {"data": []float64{1, 1e39, 0}},
		"indptr does not begin with 0":    {"indptr": []int32{1, 2, 2, 3}},
		"indptr does not ascend":          {"indptr": []int32{0, 2, 1, 3}},
		"indptr does not end with":        {"indptr": []int32{0, 2, 2, 4}},
		"indices is too short":            {"indices": []int32{0, 4}},
		"row 2 and column 7 are outside":  {"indices": []int32{0, 4, 7}},
		"row 0 and column -1 are outside": {"indices": []int32{-1, 4, 2}},
	} {
		_, err := entries(changes.file(t))
		if param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %s", changes, err, want)
		}
	}
}

// TestReadSciPy reads what SciPy has written. With any byte changed, the file is refused or gives the same entries.
func TestReadSciPy(t *testing.T) {
	file, err := os.ReadFile("testdata/scipy.npz")
	if got, readErr := entries(file); err != nil || readErr != nil || got != byRows {
		t.Fatalf("got %q, %v, %v", got, err, readErr)
	}
	for at := range file {
		file[at] ^= 1
		if got, err := entries(file); param.KindOf(err) != param.Invalid && (err != nil || got != byRows) {
			t.Errorf("byte %d: got %q, %v", at, got, err)
		}
		file[at] ^= 1
	}
}
