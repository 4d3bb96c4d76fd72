package avro

import (
	"encoding/hex"
	"encoding/json"
	"strings"
	"testing"
)

const messageSchema = `{"type":"record","name":"r","namespace":"a","fields":[
{"name":"b","type":"boolean"},
{"name":"f","type":"float"},
{"name":"nan","type":"double"},
{"name":"s","type":"string"},
{"name":"e","type":{"type":"enum","name":"t","symbols":["X","Y"]}},
{"name":"in","type":{"type":"record","name":"t","namespace":"b","fields":[{"name":"x","type":{"type":"fixed","name":"u","size":2}},{"name":"y","type":"u"}]}},
{"name":"e2","type":"t"},
{"name":"in2","type":["null","b.t"]},
{"name":"list","type":{"type":"array","items":"long"}},
{"name":"map","type":{"type":"map","values":["null","int"]}},
{"name":"day","type":{"type":"int","logicalType":"date"}},
{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},
{"name":"local","type":{"type":"long","logicalType":"local-timestamp-millis"}},
{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}`

// message was written by fastavro's schemaless_writer.
var message, _ = hex.DecodeString("01cdcccc3d000000000000f87f08c3a9220a026162636400000401808080808080808080010002026b0206000190eae5ead99e8906f0db8fa6be6306fe1df3")

func TestMessageAsJSON(t *testing.T) {
	const want = `{"b":true,"f":0.1,"nan":null,"s":"é\"\u000a","e":"Y","in":{"x":"YWI=","y":"Y2Q="},"e2":"X","in2":null,"list":[-1,4611686018427387904],` +
		`"map":{"k":3},"day":"1969-12-31","at":"2024-02-29T01:02:03.000456Z","local":"2024-02-29T01:02:03","price":-1234.05}`
	s, err := ParseSchema(messageSchema)
	if err != nil {
		t.Fatal(err)
	}
	if got, ok := s.AppendJSON(nil, message); !ok || string(got) != want {
		t.Errorf("got %s, %t", got, ok)
	}
	for i := range message {
		if got, ok := s.AppendJSON(nil, message[:i]); ok {
			t.Errorf("%d bytes are the record %s", i, got)
		}
		for bit := range 8 {
			damaged := append([]byte(nil), message...)
			damaged[i] ^= 1 << bit
			if got, ok := s.AppendJSON(nil, damaged); ok && !json.Valid(got) {
				t.Errorf("byte %d, bit %d: %s", i, bit, got)
			}
		}
	}
}

func TestSchemasOfMessages(t *testing.T) {
	for text, want := range map[string]string{
		`{`:        "is not JSON",
		`"string"`: "send records",
		`{"type":"record","name":"r","fields":[{"name":"next","type":["null","r"]}]}`: "recursive Avro type: r",
	} {
		if _, err := ParseSchema(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
