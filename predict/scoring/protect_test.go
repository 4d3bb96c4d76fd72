package scoring

import (
	"io"
	"strings"
	"testing"

	"parley/internal/storage/checkpoint"
)

func TestProtectedObjects(t *testing.T) {
	root := t.TempDir() + "/"
	open := func(url string) (checkpoint.Store, error) {
		return checkpoint.Folder(root + strings.TrimPrefix(url, "s3://")), nil
	}
	for _, name := range strings.Fields("done/model/model.json running/job.json running/events.jsonl parts/_manifest.json events.jsonl") {
		_ = checkpoint.Folder(root+"versions").Write(t.Context(), name, func(io.Writer) error { return nil })
	}
	for refused, names := range map[bool]string{
		true: "done/model/transform.json done/x/..//report.json done/model.json running/events.jsonl running/model " +
			"running/checkpoints/x c/000000000007-a-0a1b2c/00000-5c0ffee1.part c/probe-a-0a1b2c parts/part-00003.csv",
		false: "done/scores.json events.jsonl part-00003.csv 202612281200-daily/scores.csv versions/1/scores.csv",
	} {
		for name := range strings.FieldsSeq(names) {
			out, _ := NewOutput("s3://versions/"+name, false, open)
			if err := out.Check(t.Context()); (err != nil) != refused {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}
