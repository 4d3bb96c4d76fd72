package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestBrokerSources(t *testing.T) {
	for train, want := range map[string]string{
		`{path: "kafka://b:9092/t"}`:                  "data.train.format: must name the format of the messages",
		`{path: "kinesis://t", format: parquet}`:      "data.train.format: must name the format of the messages",
		`{path: "kafka://b:9092/t", format: csv}`:     "data.train.columns: is required for csv messages",
		`{path: /a.avro, format: avro}`:               "avro is only for messages",
		`{path: /a.csv}, test: {path: "kafka://b/t"}`: "data.test.path: cannot be a stream",
	} {
		_, err := Parse("job.yaml", fmt.Appendf(nil, "data: {train: %s, label: {column: y}}\nmodel: {kind: logistic}\noutput: /out", train), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", train, err, want)
		}
	}
	for path, want := range map[string]string{
		"kafka://u:p@a:1,b:2/t?registry=http://r": "kafka://***@a:1,b:2/t?***",
		"kafka://u:1/p@a/t":                       "kafka://***",
	} {
		if got := Location(path).String(); got != want {
			t.Errorf("%s is shown as %s", path, got)
		}
	}
}
