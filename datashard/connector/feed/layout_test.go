package feed

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"parley/datashard"
	"parley/datashard/connector/stream"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
)

// topicJob is a job on the topic rows of a fake broker.
type topicJob struct {
	t        *testing.T
	producer *kgo.Client
	job      *job.Job
	feed     *Feed
	at       stream.Position
	segments int64
}

func newTopicJob(t *testing.T, format, data string) *topicJob {
	k := &topicJob{t: t}
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "rows"))
	k.check(err)
	t.Cleanup(fake.Close)
	k.producer, err = kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.DefaultProduceTopic("rows"))
	k.check(err)
	t.Cleanup(k.producer.Close)
	const spec = `{data: {train: {path: "kafka://%s/rows", format: %s}, %s}, model: logistic, output: out, run: {until: now}}`
	k.job, err = job.Parse("job.yaml", fmt.Appendf(nil, spec, fake.ListenAddrs()[0], format, data), nil)
	k.check(err)
	source, err := stream.Open(t.Context(), ConfigOf(k.job, datashard.Options{}))
	k.check(err)
	k.feed = New(t.Context(), source, datashard.Options{})
	t.Cleanup(k.feed.Close)
	return k
}

func (k *topicJob) check(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

func (k *topicJob) want(got, want any) {
	k.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		k.t.Errorf("(-want +got):\n%s", diff)
	}
}

// send produces 40 messages. In the template, X stands for x = -20 … 19, Y for a label, and B64 for 100x in base64.
// $x and $y are both in Avro's encoding.
func (k *topicJob) send(template string, headers ...kgo.RecordHeader) {
	var records []*kgo.Record
	for i := range 40 {
		x := i*7%40 - 20
		text := strings.NewReplacer("X", fmt.Sprint(x), "Y", fmt.Sprint(x&1), "$x", string(rune(x<<1^x>>8)), "$y", string(rune(x&1<<1)),
			"B64", base64.StdEncoding.EncodeToString([]byte{byte(100 * x >> 8), byte(100 * x)})).Replace(template)
		records = append(records, &kgo.Record{Value: []byte(text), Headers: headers})
	}
	k.check(k.producer.ProduceSync(k.t.Context(), records...).FirstErr())
}

// begin fits the head, and uses its manifest as a checkpoint stores it.
func (k *topicJob) begin(origin streamjob.Origin) (head *plan.Manifest) {
	k.t.Helper()
	r, err := k.feed.Head(k.t.Context(), k.job, nil, &streamjob.FitHead{Origin: origin}, func(*datashard.Loader, *plan.Manifest) error { return nil })
	k.check(err)
	text, err := json.Marshal(r.Manifest)
	k.check(err)
	k.check(json.Unmarshal(text, &head))
	k.check(k.feed.Use(k.job, head))
	return head
}

// next cuts a segment of so many messages, and returns it with the model's inputs and the values of its rows.
func (k *topicJob) next(messages int64) (e *streamjob.Entry, inputs []string, values []float32) {
	k.t.Helper()
	k.segments++
	r, err := k.feed.Cut(k.t.Context(), &streamjob.Cut{Number: k.segments, From: k.at, Rows: messages})
	k.check(err)
	k.at = k.at.After(r.Entry.Segment)
	if r.Entry.Rows == 0 {
		return r.Entry, nil, nil
	}
	part, err := k.feed.Part(k.t.Context(), *r.Entry)
	k.check(err)
	for _, in := range part.loader.Transform().Inputs() {
		inputs = append(inputs, in.Name+" "+in.Type)
	}
	rows, err := part.Read(k.t.Context(), plan.Shard{Rows: part.Rows()}, new(Findings))
	k.check(err)
	return r.Entry, inputs, rows.Values
}

// serveSchemas starts a registry with entries by path and query. It throttles its first request, and counts all.
func serveSchemas(t *testing.T, entries map[string]string) *atomic.Int64 {
	requests := new(atomic.Int64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		entry := entries[r.URL.RequestURI()]
		switch {
		case requests.Add(1) == 1:
			w.WriteHeader(http.StatusTooManyRequests)
		case entry == "":
			http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
		default:
			fmt.Fprintf(w, "{%s}", entry)
		}
	}))
	t.Cleanup(server.Close)
	t.Setenv("SCHEMA_REGISTRY_URL", server.URL)
	return requests
}

func recordEntry(fields ...string) string {
	return fmt.Sprintf(`"schema":%q`, `{"type":"record","name":"R","fields":[`+strings.Join(fields, ",")+`]}`)
}

const (
	schemaID    = "\x00\x00\x00\x00"
	fieldX      = `{"name":"x","type":"int"}`
	fieldY      = `{"name":"y","type":"int","default":0}`
	fieldAmount = `{"name":"amount","type":"int","aliases":["x"]}`
	guidRoute   = "/schemas/guids/30313233-3435-3637-3839-616263646566"
)

var guidHeader = kgo.RecordHeader{Key: "__value_schema_id", Value: []byte("\x010123456789abcdef")}

func TestSchemaLookups(t *testing.T) {
	requests := serveSchemas(t, map[string]string{
		"/schemas/ids/1":                           recordEntry(fieldX, fieldY),
		"/schemas/ids/2":                           recordEntry(fieldY, fieldX), // of another context
		"/schemas/ids/2?subject=rows-value":        `"subject":":.eu:rows-value","schema":"\"R\"","references":[{"subject":"r","version":1}]`,
		"/subjects/:.eu:r/versions/1?deleted=true": recordEntry(fieldX, fieldY),
		"/schemas/ids/3":                           `"schema":"\"string\""`,
		"/schemas/ids/4":                           `"schema":"{}","schemaType":"JSON"`,
		"/schemas/ids/5":                           `"schema":"syntax","schemaType":"PROTOBUF"`,
		"/schemas/ids/6":                           `"schema":"\"R\"","references":[{"subject":"gone","version":1}]`,
		guidRoute:                                  recordEntry(fieldX, fieldY),
	})
	k := newTopicJob(t, "avro", "label: y")
	k.send(schemaID + "\x01$x$y")
	k.begin(streamjob.Origin{})
	_, _, want := k.next(40)
	k.send(schemaID + "\x02$x$y")
	k.send("$x$y", guidHeader)
	_, _, got := k.next(80)
	k.want(got, slices.Concat(want, want))
	for _, id := range "\x03\x04\x05\x06\x07" {
		before := requests.Load()
		k.send(schemaID + string(id) + "$x$y")
		e, _, _ := k.next(40)
		if n := requests.Load() - before; e.Rejected != 40 || n > 3 {
			t.Errorf("schema %d: %d messages are rejected after %d requests", id, e.Rejected, n)
		}
	}
}

func TestAvroAliases(t *testing.T) {
	serveSchemas(t, map[string]string{"/schemas/ids/1": recordEntry(fieldX, fieldY), "/schemas/ids/2": recordEntry(fieldAmount, fieldY)})
	for _, c := range []struct{ data, head, later, input string }{
		{"label: y", "\x01", "\x02", "x number"},
		{"label: y", "\x02", "\x01", "amount number"},
		{"label: y", "\x01\x02", "", "amount number"},
		{"label: y", "\x02\x01", "", "amount number"},
		{"label: y, features: [{numeric: x}]", "\x01\x02", "", "x number"},
	} {
		k := newTopicJob(t, "avro", c.data)
		for i, id := range c.head + c.later {
			k.send(schemaID + string(id) + "$x$y")
			if i == len(c.head)-1 {
				k.begin(streamjob.Origin{})
			}
		}
		first, inputs, _ := k.next(40)
		second, _, _ := k.next(40)
		k.want(inputs, []string{c.input})
		k.want(second.Digest, first.Digest)
	}
}

func TestAvroDefaults(t *testing.T) {
	const added = `{"name":"n","type":["int","null"],"default":3},{"name":"in","default":{"day":2,"price":"\u00ff"},"type":{"type":"record","name":"I","fields":[
		{"name":"day","type":{"type":"int","logicalType":"date"}},{"name":"price","type":{"type":"bytes","logicalType":"decimal","scale":1}}]}}`
	serveSchemas(t, map[string]string{
		"/schemas/ids/1": recordEntry(fieldX, fieldY),
		"/schemas/ids/2": recordEntry(fieldX, fieldY, added),
		"/schemas/ids/3": recordEntry(fieldX),
	})
	k := newTopicJob(t, "avro", "label: y")
	k.send(schemaID + "\x01$x$y")
	k.send(schemaID + "\x02$x$y\x00\x06\x04\x02\xFF")
	k.send(schemaID + "\x03$x")
	k.begin(streamjob.Origin{})
	first, _, _ := k.next(40)
	second, _, _ := k.next(40)
	k.want(second.Digest, first.Digest)
	_, _, unlabeled := k.next(40)
	k.want(len(unlabeled), 0)
}

const (
	updateEvent = `{"before":{"x":1,"y":Y},"after":{"x":{"scale":2,"value":"B64"},"y":Y},"source":{"table":"t","lsn":X},"op":"u"}`
	deleteEvent = `{"before":{"x":1,"y":Y},"after":null,"source":{"table":"t","lsn":X},"op":"d"}`
)

func TestDebeziumEventsAreLearnedAsTheirRows(t *testing.T) {
	const schema = `{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[
		{"field":"x","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]}]},"payload":`
	var want []float32
	for _, c := range []struct{ prefix, row, deleted string }{
		{"", `{"x":X,"y":Y}`, ""},
		{"after.", updateEvent, deleteEvent},
		{"payload.after.", schema + strings.Replace(updateEvent, `{"scale":2,"value":"B64"}`, `"B64"`, 1) + "}", schema + deleteEvent + "}"},
		{"", `{"x":X,"y":Y,"__deleted":"false","__lsn":X}`, `{"x":0,"y":0,"__deleted":"true"}`},
	} {
		k := newTopicJob(t, "jsonl", "label: "+c.prefix+"y")
		k.send(c.row)
		if c.deleted != "" {
			k.send(c.deleted)
		}
		head := k.begin(streamjob.Origin{})
		e, inputs, values := k.next(80)
		if want == nil {
			want = values
		}
		k.want(inputs, []string{c.prefix + "x number"})
		k.want(values, want)
		k.want(head.Layout.Connect, c.deleted != "")
		k.want(e.Rows+e.Rejected, int64(40))
		k.want(fmt.Sprint(e.Changed), fmt.Sprint(streamjob.Changes{}))
		k.want(strings.Contains(fmt.Sprint(head.Warnings), "Debezium"), c.deleted != "")
	}
}

func TestDecimalsWithoutScaleAreReported(t *testing.T) {
	k := newTopicJob(t, "jsonl", "label: y, read: {token: category}")
	k.send(`{"x":"B64","token":"B64","code":"abX","op":"d","map":{"scale":2,"value":"X00"},"y":Y}`)
	k.begin(streamjob.Origin{})
	e, inputs, _ := k.next(40)
	k.want(e.Changed.Encoded, []string{"x"})
	if slices.Contains(inputs, "map number") {
		t.Errorf("the inputs are %q", inputs)
	}
}

// The entries are as 0.2.1 logs them.
func TestOlderStreamsKeepTheirRows(t *testing.T) {
	resume := func(k *topicJob, rows int, digest string) {
		const text = `{"Number":0,"Segment":{"ranges":[{"partition":"0","from":{"at":0},"to":{"at":80}}]},"Rows":%d,"Digest":%q}`
		var logged streamjob.Entry
		k.check(json.Unmarshal(fmt.Appendf(nil, text, rows, digest), &logged))
		k.begin(streamjob.Origin{Head: &logged.Segment})
		_, err := k.feed.Part(t.Context(), logged)
		k.check(err)
	}
	const eventsDigest = "8d8e2dea6db5ddc5cc5334e315731f668ffb8cdd9b6742aceee2809c3111856c"
	k := newTopicJob(t, "jsonl", "label: after.y")
	k.send(updateEvent)
	k.send(deleteEvent)
	resume(k, 80, eventsDigest)
	e, _, _ := k.next(80)
	k.want(e.Digest, eventsDigest)
	k.want(e.Changed.Encoded, []string{"after.x.value"})
	k.want(slices.Contains(e.Changed.Metadata, "before.y"), true)

	const avroDigest = "dfe7dd7b6c4302cf71c63671bf8996b6bcfdf7521234d5fb903c104c3502986f"
	serveSchemas(t, map[string]string{"/schemas/ids/1": recordEntry(fieldX, fieldY), guidRoute: recordEntry(fieldAmount, fieldY)})
	k = newTopicJob(t, "avro", "label: y")
	k.send("$x$y", guidHeader)
	k.send(schemaID + "\x01$x$y")
	resume(k, 40, avroDigest)
	e, _, _ = k.next(40) // a new segment follows headers and aliases
	k.want(e.Digest, avroDigest)
}
