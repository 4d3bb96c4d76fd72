package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// jsonJob returns a job on one line, with a list of columns and further keys, both as JSON text.
func jsonJob(columns, more string) string {
	return `{"data": {"train": "a.csv", "label": "y", "features": [{"numeric": [` + columns + `]}]}, ` +
		`"model": {"kind": "logistic", "l2": 1e-05}, "output": "out"` + more + `}`
}

func TestJSONAsLibrariesWriteIt(t *testing.T) {
	wide := make([]string, 5000)
	for i := range wide {
		wide[i] = fmt.Sprintf("sensor_%05d_mean", i)
	}
	plain := jsonJob(`"a", "b"`, "")
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"long line":  {jsonJob(`"`+strings.Join(wide, `","`)+`"`, ""), wide},
		"escapes":    {jsonJob(`"\ud83d\udc4d", "\uD842\uDFB7", "a\/b", "\\ud83d\ufffd"`, ""), []string{"👍", "𠮷", "a/b", "\\ud83d\ufffd"}},
		"separators": {jsonJob("\"a\u2028 b\", \"c\uffff\"", ""), []string{"a\u2028 b", "c\uffff"}},
		"keywords":   {jsonJob(`"null", "1", "<<"`, ""), []string{"null", "1", "<<"}},
		"tabs":       {"\t" + strings.NewReplacer(", ", ",\r\n\t", ": ", "\n\t:\t").Replace(plain), []string{"a", "b"}},
		"BOM":        {byteOrderMark + jsonJob(`"\ud83d\udc4d", "b"`, ""), []string{"👍", "b"}},
		"YAML":       {jsonJob(`"a", b,`, ""), []string{"a", "b"}},
	} {
		t.Run(name, func(t *testing.T) {
			j := parsed(t, c.text)
			if got := j.Data.Features[0].Columns(); !slices.Equal(got, c.want) || j.Model.L2 != 1e-5 {
				t.Fatalf("the columns are %.200q, and l2 is %v", got, j.Model.L2)
			}
			rewritten, err := Rewrite([]byte(c.text), []string{"output=out"})
			if err != nil {
				t.Fatal(err)
			}
			for _, text := range []string{string(rewritten), Origin{Text: c.text}.Public()} {
				if !parsed(t, text).SameSettings(j) {
					t.Errorf("this is another job: %.500s", text)
				}
			}
		})
	}
}

func TestJSONInOverride(t *testing.T) {
	j := parsed(t, jsonJob(`"a"`, ""), `data.label="\ud83d\udc4d"`)
	if j.Data.Label.Column != "👍" {
		t.Errorf("the label is %q", j.Data.Label.Column)
	}
}

func TestFaultsInJSON(t *testing.T) {
	long := `{"name": "` + strings.Repeat("é", maxLine) + `" "output": 1}`
	for text, want := range map[string]string{
		jsonJob(`"a"`, ",\n\n\"output\": \"b\""):        "j.json:3: output: is given twice, first on line 1",
		jsonJob(`"a"`, ",\"run\":\n{\"epochs\":\n4.0}"): "j.json:3: run.epochs: must be",
		`{"name": "\ud83d\u0041"}`:                      "j.json:1: the string at column 10 has half of a surrogate pair",
		`{"name": "\udc4d"}`:                            "j.json:1: the string at column 10 has half of a surrogate pair",
		"{\"name\": \"\\ud83d\\udc4d\",\n }":            "j.json:2: invalid JSON at column 2: invalid character '}'",
		`{"name": [1`:                                   "j.json:1: invalid JSON at column 11: unexpected end",
		"{\"name\": \"\xe9\"}":                          "j.json:1: byte 0xe9 is not UTF-8",
		long:                                            fmt.Sprintf("j.json:1: invalid JSON at column %d:", maxLine+13),

		strings.Repeat("[", 200) + strings.Repeat("]", 200): "nested more than 100 deep",
	} {
		_, err := Parse("j.json", []byte(text), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: the error is %v, want %s", text, err, want)
		}
	}
}
