package predict

import (
	"fmt"
	"strings"
	"testing"
)

func TestFieldsInAnyCase(t *testing.T) {
	m := homes(t, unchanged)
	encode := func(fields string) string {
		r := m.Rows()
		defer r.Release()
		for field := range strings.SplitSeq(fields, ",") {
			name, value, _ := strings.Cut(field, "=")
			r.Set([]byte(name), Cell{Text: []byte(value)})
		}
		rows, err := r.One()
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(rows.Columns, rows.Values)
	}
	right := encode("size=50,city=Oslo")
	for fields, want := range map[string]string{
		"SIZE=50, City =Oslo":                right,
		"Size=1,SIZE=2,size=50,city=Oslo":    right,
		"size=50,Size=1,city=Oslo,CITY=Rome": right,
		"Size=1,SIZE=2,city=Oslo":            `several fields differ from "size" only in case`,
		"Size=1,size=2,size=3,city=Oslo":     `duplicate field "size"`,
	} {
		if got := encode(fields); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", fields, got, want)
		}
	}
}
