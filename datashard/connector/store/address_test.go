package store

import (
	"strings"
	"testing"

	"parley/internal/job"
)

func TestAddressOf(t *testing.T) {
	for url, want := range map[string]string{
		"postgres://host/db":                   "postgres://host/db",
		"kudu://a:1,b:2":                       "kudu://a:1,b:2",
		"mongodb://ann:secret@a:1,b:2/db?x=y":  "mongodb://a:1,b:2/db",
		"mongodb://ann:sec@ret/secret@host/db": "mongodb://host/db",
		"mongodb://ann:secret?secret@host/db":  "mongodb://…",
		"postgres://host/db?password=sec@ret":  "postgres://…",
	} {
		if got := AddressOf(job.Location(url)); got != want || strings.Contains(got, "ret") {
			t.Errorf("%s: got %s, want %s", url, got, want)
		}
	}
}

func TestChoose(t *testing.T) {
	if got, err := Choose("x://y", "select", []string{"a", "b"}, []string{"b", "a"}); err != nil || got[0] != 1 || got[1] != 0 {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := Choose("x://y", "select", make([]string, 60), []string{"c"}); err == nil || !strings.HasSuffix(err.Error(), " and others") {
		t.Errorf("got %v", err)
	}
}
