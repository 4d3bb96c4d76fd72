package job

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestLocationPrintsNoSecret(t *testing.T) {
	for _, l := range []Location{"https://me:hunter2@host/a.csv?sig=hunter2", "postgres://host/db?password=hunter2", "exec:cat hunter2"} {
		var said bytes.Buffer
		for verb := range strings.FieldsSeq("%s %v %+v %#v %q %d %.200s") {
			fmt.Fprintf(&said, verb, l)
			fmt.Fprintf(&said, verb, Source{Path: l, Labels: l, Vocab: l, Catalog: l})
			fmt.Fprintf(&said, verb, &Model{Init: l, StartFrom: l})
		}
		slog.New(slog.NewTextHandler(&said, nil)).Info("read", "from", l)
		slog.New(slog.NewJSONHandler(&said, nil)).Info("read", "from", l)
		if strings.Contains(said.String(), "hunter2") || !strings.Contains(said.String(), l.String()) {
			t.Errorf("%s is printed as %s", l.Full(), &said)
		}
		if stored, err := json.Marshal(l); err != nil || string(stored) != `"`+l.Full()+`"` {
			t.Errorf("%s is stored as %s (%v)", l.Full(), stored, err)
		}
	}
}

// TestOutputHasNoSecret: messages print the output as it is.
func TestOutputHasNoSecret(t *testing.T) {
	for _, output := range []string{"s3://me:hunter2@bucket/out", "s3://bucket/out?X-Amz-Signature=hunter2"} {
		_, c := parseAndCheck("job.yaml", "job", []byte("data: {train: a.svm}\nmodel: logistic\noutput: "+output), nil, nil)
		if text := fmt.Sprint(c.err()); !strings.Contains(text, "must have no user") || strings.Contains(text, "hunter2") {
			t.Errorf("%s: %s", output, text)
		}
	}
}
