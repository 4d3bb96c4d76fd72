package stream

import (
	"crypto/md5"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/datashard"
	"parley/internal/feature/fitting"
	"parley/internal/param"
)

// encodeMessages returns the data of messages at the offsets 100, 101 and so on.
func encodeMessages(t *testing.T, c Config, registry string, values ...string) (*Data, error) {
	c.Getenv, c.Timeout = func(string) string { return "" }, time.Minute
	codec, err := newMessageCodec(c, "kafka://b/t", registry, "partition %s, offset %s")
	if err != nil {
		return nil, err
	}
	defer codec.close()
	if codec.registry != nil {
		codec.registry.timeout = 0 // no retries
	}
	var messages []message
	for i, v := range values {
		messages = append(messages, message{value: []byte(v), offset: 100 + int64(i)})
	}
	return codec.encode(t.Context(), Segment{Ranges: []Range{{Partition: "7"}}}, [][]message{messages})
}

// outcomes returns OFFSET=CELL for each row, and OFFSET! for each rejected message.
func outcomes(t *testing.T, data *Data, columns []string, column string) (all []string) {
	t.Helper()
	for _, r := range must(decode(t.Context(), data, columns, column))(t) {
		all = append(all, r.Place.Offset+"="+r.Cell)
	}
	for _, r := range data.Rejected {
		all = append(all, r.Place.Offset+"!")
	}
	slices.Sort(all)
	return all
}

func TestMessageIsOneRow(t *testing.T) {
	ab := []string{"a", "b"}
	for _, c := range []struct {
		config Config
		column string
		pairs  []string // messages and their outcomes
	}{
		{Config{Format: "jsonl"}, "a", []string{"{bad", "!", "{}", "!", "{\n \"a\": 1\r\n}\n", "=1", "", "!", "[1]", "!", "{\"a\":2}\n{\"a\":3}", "=bad", "{\"a\":", "=bad",
			"\xEF\xBB\xBF{\"a\":\"x\\ny\"}", "=x\ny", "\x00\x00\x00\x00\x07{\"a\":4}", "=4", "\x1F\x8B\x08\x00", "!"}},
		{Config{Format: "csv", Columns: ab}, "b", []string{"<html>,1;2;3", "=1;2;3", "a,b\n", "", "1,\"x\n\ny\"\r\n", "=x\n\ny", "1,\"open", "!", "1,2\n3,4", "!", "1,5\" disk", "=5\" disk",
			"1,\"a\"\"b\"", "=a\"b", "1,\"a\\\"b\"", "!", "1,caf\xE9", "!", "1,café", "=café", "1", "=bad", " ", "!", ",", "!", "\"\",\"\"", "="}},
		{Config{Format: "tsv", Columns: ab}, "b", []string{"1\tx,y", "=x,y", "1\t2\t3", "=bad", "1\t\"a\nb\"", "=a\nb", "2\tz", "=z"}},
		{Config{Format: "text"}, "text", []string{"<html> a", "= <html> a", "two\nlines\n", "=two lines", "", "="}},
	} {
		var values, want []string
		for pair := range slices.Chunk(c.pairs, 2) {
			if values = append(values, pair[0]); pair[1] != "" {
				want = append(want, fmt.Sprint(99+len(values), pair[1]))
			}
		}
		data := must(encodeMessages(t, c.config, "", values...))(t)
		if diff := cmp.Diff(want, outcomes(t, data, c.config.Columns, c.column)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.config.Format, diff)
		}
	}
}

func TestErrorsNameTheOffset(t *testing.T) {
	for format, row := range map[string]string{"libsvm": "1 3:1", "vw": "1 | a"} {
		data := must(encodeMessages(t, Config{Format: format}, "", row+"\n", row+"\n"+row, "# comment", "-"+row, "x:y:z"+row))(t)
		d := must(data.Start(t.Context(), datashard.Source{Spec: fitting.Spec{Rules: 4}}, datashard.Options{}))(t)
		loader, err := d.Describe(t.Context())
		if err == nil {
			_, err = loader.Load(t.Context(), 0, nil)
		}
		wantError(t, data.Explain(err), param.Invalid, "kafka://b/t, partition 7, offset 104")
		if _ = d.Close(); len(data.Rejected) != 2 {
			t.Errorf("%s: rejected %+v", format, data.Rejected)
		}
	}
	for format, want := range map[string]string{"": "is not given", "parquet": "cannot have the format", "csv": "name their cells in columns", "avro": "schema registry"} {
		_, err := encodeMessages(t, Config{Format: format}, "")
		wantError(t, err, param.Invalid, want)
	}
}

func TestAvroMessages(t *testing.T) {
	record := func(name, fields string) string {
		return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
	}
	entries := map[string]any{
		"/schemas/ids/1":            map[string]any{"schema": record("r", `{"name":"id","type":"long"}`)},
		"/schemas/ids/2":            map[string]any{"schema": record("r", `{"name":"user","type":"com.user"},{"name":"id","type":["null","int"]}`), "references": []any{map[string]any{"subject": "user", "version": 3}}},
		"/subjects/user/versions/3": map[string]any{"schema": record("com.user", `{"name":"city","type":"string"}`)},
		"/schemas/ids/3":            map[string]any{"error_code": 40403},
		"/schemas/ids/4":            map[string]any{"schema": "syntax", "schemaType": "PROTOBUF"},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch _, password, _ := r.BasicAuth(); {
		case password != "s3cret":
			w.WriteHeader(http.StatusUnauthorized)
		case entries[r.URL.Path] == nil:
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			_ = json.NewEncoder(w).Encode(entries[r.URL.Path])
		}
	}))
	defer server.Close()
	url, c := strings.Replace(server.URL, "//", "//u:s3cret@", 1), Config{Format: "avro"}
	const id = "\x00\x00\x00\x00"
	data := must(encodeMessages(t, c, url, id+"\x01\x0A", id+"\x02\x06a\nb\x02\x0C", id+"\x01", id+"\x01\x0A\x0A", id+"\x03\x0A", `{"id":1}`))(t)
	if diff := cmp.Diff([]string{"100=5", "101=6", "102!", "103!", "104!", "105!"}, outcomes(t, data, nil, "id")); diff != "" {
		t.Error(diff)
	}
	_, err := encodeMessages(t, c, server.URL, id+"\x01")
	wantError(t, err, param.Invalid, "denies access")
	_, err = encodeMessages(t, c, url, id+"\x05")
	wantError(t, err, param.Retryable, "the schema registry "+server.URL+" is unavailable")
}

func TestAggregatedRecords(t *testing.T) {
	const body = "\x0A\x01k" + "\x1A\x06\x08\x00\x1A\x02ab" + "\x1A\x05\x08\x00\x1A\x01c"
	sum := md5.Sum([]byte(body))
	got := appendRecord(nil, kinesisRecord{SequenceNumber: "49", Data: append([]byte(aggregateMagic+body), sum[:]...)})
	want := []message{{value: []byte("ab"), sequence: "49/0"}, {value: []byte("c"), sequence: "49/1"}}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(message{})); diff != "" {
		t.Error(diff)
	}
}
