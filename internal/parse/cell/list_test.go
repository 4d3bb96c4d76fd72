package cell

import (
	"math"
	"slices"
	"strconv"
	"testing"
)

func elementsOf(text string) (elements []string, err error) {
	var l List
	err = l.Parse([]byte(text))
	for i := range l.Len() {
		elements = append(elements, string(l.At(i)))
	}
	return elements, err
}

func TestListNotations(t *testing.T) {
	for text, want := range map[string][]string{
		"":                                 nil,
		"[]":                               nil,
		" [ ] ":                            nil,
		"7":                                {"7"},
		"[1,2,1]":                          {"1", "2", "1"},
		"[ 1  22\n 3]":                     {"1", "22", "3"},
		"{1,NULL}":                         {"1", ""},
		"a|b c||a":                         {"a", "b c", "", "a"},
		"[New York, Rome]":                 {"New York", "Rome"},
		`['a' 'b,c']`:                      {"a", "b,c"},
		`['it\'s', "a|b", None, 'None']`:   {"it's", "a|b", "", "None"},
		`["\"]\\", "\ud83d\ude00\/",null]`: {`"]\`, "😀/", ""},
		"[np.int64(5), np.str_('a'), nan]": {"5", "a", ""},
	} {
		if got, err := elementsOf(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"[1, 2", `["a]`, `["a"b]`, "[[1], [2]]", `[{"a": 1}]`, `{"a": 1}`, "[1 2 ... 9]", `['\q']`} {
		if got, err := elementsOf(text); err == nil || got != nil {
			t.Errorf("%s: got %q, %v; want an error", text, got, err)
		}
	}
}

func FuzzListStrings(f *testing.F) {
	f.Add("a|b", "\"\\\n\xff", "[1, 2")
	f.Fuzz(func(t *testing.T, a, b, any string) {
		_, _ = elementsOf(any) // it must not panic
		text := AppendListString([]byte("["), []byte(a))
		text = append(AppendListString(append(text, ','), []byte(b)), ']')
		if got, err := elementsOf(string(text)); err != nil || !slices.Equal(got, []string{a, b}) {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	})
}

func TestIntegerAgreesWithStrconv(t *testing.T) {
	for _, text := range []string{"", "-", "0", "+7", "-007", "1.0", "1e3", " 1", strconv.Itoa(math.MaxInt64), "9223372036854775808",
		strconv.Itoa(math.MinInt64), "-9223372036854775809", "18446744073709551616", "92233720368547758070"} {
		want, err := strconv.ParseInt(text, 10, 64)
		wantWritten := err == nil || err.(*strconv.NumError).Err == strconv.ErrRange
		if got, written, fits := Integer([]byte(text)); written != wantWritten || fits != (err == nil) || fits && got != want {
			t.Errorf("%q: got %d, %v, %v", text, got, written, fits)
		}
	}
}
