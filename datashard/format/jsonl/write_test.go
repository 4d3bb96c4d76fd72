package jsonl

import (
	"bytes"
	"encoding/json"
	"testing"
	"unicode/utf8"
)

func FuzzAppendQuoted(f *testing.F) {
	f.Add("a\"\\\n\r\t\x00\x7f\xff\xe2\x80é😀\ufffd\u0085\u2028\u2029")
	f.Fuzz(func(t *testing.T, text string) {
		quoted := AppendQuoted(nil, []byte(text))
		var got string
		err := json.Unmarshal(quoted, &got)
		isOneLine := !bytes.ContainsAny(quoted, "\n\r\u0085\u2028\u2029")
		if err != nil || got != string([]rune(text)) || !isOneLine || !utf8.Valid(quoted) {
			t.Errorf("%q became %s", text, quoted)
		}
	})
}
