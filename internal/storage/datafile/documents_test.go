package datafile

import "testing"

func TestIsProse(t *testing.T) {
	for head, want := range map[string]bool{
		"We met at 10:30, and talked.\n":  true,
		"# Title\n\n月亮很圆\n":               true,
		"w1234 w56789\n":                  true,
		"1e-3 qid:1 2:1e-5\n":             false,
		"%PDF-1.4":                        true,
		"1 3:0.5 # a very long comment\n": false,
		"-1 |words good movie\n":          false,
		"label,text\nspam,\"buy, now\"\n": false,
		`{"text": "words"}`:               false,
	} {
		if IsProse([]byte(head)) != want {
			t.Errorf("%q: want %v", head, want)
		}
	}
}
