package job

import (
	"strings"
	"testing"

	"parley/internal/param"
)

func TestShown(t *testing.T) {
	for path, want := range map[string]string{
		"":                                     "",
		"/data/a?b@c.csv":                      "/data/a?b@c.csv",
		"s3://bucket/a?b/*.csv":                "s3://bucket/a?b/*.csv",
		"az://box/a.csv?sv=1&sig=secret":       "az://box/a.csv?***",
		"HTTPS://host/a.csv?key=secret":        "HTTPS://host/a.csv?***",
		"ftp://host/a.csv?key=secret":          "ftp://host/a.csv?***",
		"s3://me:secret@bucket/a":              "s3://***@bucket/a",
		"https://host/npm/x@2.7/a.csv":         "https://host/npm/x@2.7/a.csv",
		"https://host:80/a.csv#x":              "https://host:80/a.csv",
		"https://me:secret@host:80/a.csv":      "https://***@host:80/a.csv",
		"https://host/a.csv?sig=secret":        "https://host/a.csv?***",
		"https://me:secret/secret@host/a.csv":  "https://***",
		"https://me:1?secret@host/a.csv":       "https://***",
		"https://me:secret#secret@host/a.csv":  "https://***",
		"https://[::1]:80/a.csv":               "https://[::1]:80/a.csv",
		"postgres://host/db":                   "postgres://host/db",
		"postgres://me:secret@host:1/db?x=y":   "postgres://***@host:1/db?***",
		"mongodb://me:1/secret@a:1,b:2/db":     "mongodb://***",
		"mongodb://me:secret@a:1,b:2/db":       "mongodb://***@a:1,b:2/db",
		"exec:cat":                             "exec:cat",
		"exec: ./read.sh --password secret":    "exec:./read.sh ***",
		"exec:PGPASSWORD=secret psql":          "exec:***",
		"exec:PGPASSWORD='secret secret' psql": "exec:***",
	} {
		if got := Location(path).String(); got != want || Location(got).String() != got || strings.Contains(got, "secret") {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

// TestPublic: what was left out of a job is asked for, and put back.
func TestPublic(t *testing.T) {
	const address = "https://me:secret@host/a.svm?sig=secret"
	j := posted(t, address, "out", "")
	if err := j.CheckWhole(); err != nil {
		t.Error(err)
	}
	public, err := Decode(j.Public().Canonical())
	if err != nil || strings.Contains(string(public.Canonical()), "secret") || j.Data.Train.Path != address {
		t.Fatalf("%v: %s, of %s", err, public.Canonical(), j.Data.Train.Path)
	}
	if err := public.CheckWhole(); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "data.train.path: https://***@host/a.svm?*** is redacted") {
		t.Error(err)
	}
	for given, want := range map[string]string{
		"data.train.path=https://me:secret@host/b.svm?x": "data.train.path: is https://***@host/a.svm?*** in the job, and not https://***@host/b.svm?***",
		"run.epochs=3":           "run.epochs is not an address",
		"data.train.vocab=/file": "data.train.vocab is not an address",
	} {
		if err := public.Complete([]string{given}); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", given, err)
		}
	}
	if err := public.Complete([]string{"data.train.path=" + address}); err != nil || string(public.Canonical()) != string(j.Canonical()) {
		t.Errorf("%v: %s", err, public.Canonical())
	}
}
