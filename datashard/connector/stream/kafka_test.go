package stream

import (
	"context"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/permit"
)

// testTopic is a topic of a fake broker, or of the real one at PARLEY_TEST_KAFKA (HOST:PORT).
type testTopic struct {
	t       *testing.T
	fake    *kfake.Cluster // nil for a real broker
	address string
	name    string
	client  *kgo.Client
	width   int32 // partitions
}

func newFakeBroker(t *testing.T, options ...kfake.Opt) *kfake.Cluster {
	fake := must(kfake.NewCluster(options...))(t)
	t.Cleanup(fake.Close)
	return fake
}

func newTestTopic(t *testing.T, real bool) *testTopic {
	k := &testTopic{t: t, address: os.Getenv("PARLEY_TEST_KAFKA"), name: "rows-" + rand.Text()}
	if !real || k.address == "" {
		k.fake = newFakeBroker(t, kfake.NumBrokers(2))
		k.address = k.fake.ListenAddrs()[0]
	}
	k.create()
	return k
}

func (k *testTopic) producer(options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(k.address), kgo.DefaultProduceTopic(k.name), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	client := must(kgo.NewClient(options...))(k.t)
	k.t.Cleanup(client.Close)
	return client
}

func (k *testTopic) check(code int16) {
	k.t.Helper()
	if code != 0 {
		k.t.Fatal(kerr.ErrorForCode(code))
	}
}

func (k *testTopic) create() {
	k.client, k.width = k.producer(), 3
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: k.name, NumPartitions: k.width, ReplicationFactor: 1}}
	k.check(must(request.RequestWith(k.t.Context(), k.client))(k.t).Topics[0].ErrorCode)
}

func (k *testTopic) config() Config {
	return Config{Path: job.Location("kafka://" + k.address + "/" + k.name), Format: "jsonl", Timeout: time.Minute}
}

func (k *testTopic) writeWith(client *kgo.Client, from, to int) {
	k.t.Helper()
	var records []*kgo.Record
	for id := from; id < to; id++ {
		records = append(records, &kgo.Record{Partition: int32(id) % k.width, Key: fmt.Append(nil, id), Value: []byte(jsonRow(id))})
	}
	k.produce(client, records...)
}

func (k *testTopic) produce(client *kgo.Client, records ...*kgo.Record) {
	k.t.Helper()
	if err := client.ProduceSync(k.t.Context(), records...).FirstErr(); err != nil {
		k.t.Fatal(err)
	}
}

func (k *testTopic) write(from, to int) { k.writeWith(k.client, from, to) }

func (k *testTopic) deleteBefore(partition int32, offset int64) {
	request := kmsg.NewPtrDeleteRecordsRequest()
	request.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: k.name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: partition, Offset: offset}}}}
	k.check(must(request.RequestWith(k.t.Context(), k.client))(k.t).Topics[0].Partitions[0].ErrorCode)
}

func TestKafka(t *testing.T) {
	conform(t, func(t *testing.T) fixture {
		k := newTestTopic(t, true)
		return fixture{k.config(), k.write, func() { k.deleteBefore(1, -1) }}
	})
}

// await returns the next n rows. A real broker shows the end of a transaction or a new partition a little later.
func (r *reader) await(n int) (rows []row) {
	for try := 0; len(rows) < n && try < 1000; try++ {
		time.Sleep(time.Duration(min(try, 20)) * time.Millisecond)
		rows = append(rows, r.drain(nil)...)
	}
	return rows
}

func TestKafkaTransactions(t *testing.T) {
	k := newTestTopic(t, true)
	r := newReader(t, k.config())
	r.limit.Rows = 4 // segments begin and end within transactions
	producer := k.producer(kgo.TransactionalID(k.name))
	begin := func(from, to int) {
		must(0, producer.BeginTransaction())(t)
		k.writeWith(producer, from, to)
	}
	end := func(how kgo.TransactionEndTry) { must(0, producer.EndTransaction(t.Context(), how))(t) }
	begin(0, 10)
	end(kgo.TryCommit)
	begin(100, 120)
	end(kgo.TryAbort)
	begin(10, 20)
	end(kgo.TryCommit)
	begin(20, 30)
	k.write(30, 33)
	wantIDs(t, r.await(20), 0, 20)
	end(kgo.TryCommit)
	wantIDs(t, r.await(13), 20, 33)
}

func TestKafkaRetentionAndNewPartitions(t *testing.T) {
	k := newTestTopic(t, true)
	k.write(0, 3)
	k.deleteBefore(2, 1)
	r := newReader(t, k.config())
	r.at, r.limit.Rows = Position{}, 1
	wantIDs(t, r.drain(nil), 0, 2)

	request := kmsg.NewPtrCreatePartitionsRequest()
	request.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: k.name, Count: 5}}
	k.check(must(request.RequestWith(t.Context(), k.client))(t).Topics[0].ErrorCode)
	for len(must(r.source.Latest(t.Context()))(t).Offsets) < 5 {
		time.Sleep(10 * time.Millisecond)
	}
	k.client, k.width = k.producer(), 5
	k.write(3, 10)
	wantIDs(t, r.drain(nil), 3, 10)

	k.write(10, 20)
	k.deleteBefore(0, 3)
	wantError(t, r.cutError(), param.Invalid, "partition 0 no longer has offset 2, and its earliest offset is 3")
	c := k.config()
	c.SkipGone = true
	r.source, r.segments = open(t, c), nil
	wantIDs(t, r.drain(nil), 11, 20)
	if s := r.segments[0].Skipped; len(s) != 1 || s[0].Offset != "2" || s[0].Earliest != "3" || r.segments[1].Skipped != nil {
		t.Errorf("skipped: %+v", r.segments)
	}
}

func TestKafkaCompactedAndRecreated(t *testing.T) {
	k := newTestTopic(t, false)
	k.name += "-compact"
	must(0, k.fake.CreateTopic(k.name, 3, map[string]string{"cleanup.policy": "compact"}))(t)
	k.client = k.producer()
	for range 3 {
		k.write(0, 9)
	}
	k.produce(k.client, &kgo.Record{Key: []byte("tombstone")})
	k.write(9, 12)
	k.fake.Compact()
	r := newReader(t, k.config())
	r.limit.Rows = 2
	rows := r.drain(nil)
	if wantIDs(t, rows, 0, 12); r.rejected != nil || rows[0].Place.Name != "kafka://"+k.address+"/"+k.name+", partition "+rows[0].Place.Partition+", offset 6" {
		t.Errorf("%v, and rejected %v", rows, r.rejected)
	}

	must(0, k.fake.DeleteTopic(k.name))(t)
	k.create()
	k.write(0, 60)
	wantError(t, r.cutError(), param.Invalid, "deleted and recreated")
	_, err := r.source.Read(t.Context(), r.segments[0])
	wantError(t, err, param.Invalid, "deleted and recreated")
}

func TestKafkaLargeMessages(t *testing.T) {
	k := newTestTopic(t, true)
	for id := range 40 {
		k.produce(k.client, &kgo.Record{Value: fmt.Appendf(nil, `{"id": %d, "text": %q}`, id, strings.Repeat(rand.Text(), 2000))})
	}
	r := newReader(t, k.config())
	r.limit.Bytes = 550_000
	if wantIDs(t, r.drain(nil), 0, 40); len(r.segments) != 4 {
		t.Errorf("%d segments of 40 messages of 52 kB", len(r.segments))
	}
}

func TestKafkaUnavailable(t *testing.T) {
	k := newTestTopic(t, false)
	for p, node := range []int32{0, 1, 0} {
		must(0, k.fake.MoveTopicPartition(k.name, int32(p), node))(t)
	}
	k.write(0, 9)
	r := newReader(t, k.config())
	end := must(r.source.Latest(t.Context()))(t)
	away := true // only the broker's goroutine uses it
	k.fake.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
		k.fake.KeepControl()
		return nil, errors.New("away"), away && k.fake.CurrentNode() == 1
	})
	k.fake.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		away = false
		return nil, errors.New("once"), true
	})
	s := must(r.source.Cut(t.Context(), r.at, &end, Limit{}))(t)
	if s.Last || len(s.Ranges) != 2 || fmt.Sprint(s.Lag.Unavailable) != "[1]" {
		t.Fatalf("%+v", s)
	}
	rows := r.read(r.source, s)
	r.at = r.at.After(s)
	wantIDs(t, append(rows, r.drain(&end)...), 0, 9)

	k.fake.Close()
	r.source.(*kafka).Timeout = 30 * time.Millisecond
	wantError(t, r.cutError(), param.Retryable, k.name)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := r.source.Read(ctx, s); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestKafkaLogin(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must(0, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}), 0o600))(t)
	fake := newFakeBroker(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "rows"), kfake.TLS(web.TLS), kfake.EnableSASL(),
		kfake.Superuser("SCRAM-SHA-512", "ann", "s3cret/@"), kfake.Superuser("PLAIN", "bob", "s3cret"))
	env := map[string]string{"KAFKA_PASSWORD": "s3cret", "KAFKA_USERNAME": "bob"}
	for url, want := range map[string]string{
		"kafka://ann:s3cret%2F%40@HOST/rows?ca=CA": "",
		"kafka://HOST,HOST/rows?ca=CA&sasl=plain":  "",
		"kafka://bob@HOST/rows?tls=true":           "certificate is not trusted",
		"kafka://ann:s3cret/@@HOST/rows":           "is malformed",
		"kafka://HOST":                             "is malformed",
		"kafka://HOST/rows?sasl=gssapi":            "unsupported SASL mechanism",
		"kafka://HOST/rows?group=s3cret":           `unknown option "group"`,
		"kafka://HOST/rows?ca=CA.none":             "the CA certificate",
	} {
		c := Config{Path: job.Location(strings.NewReplacer("HOST", fake.ListenAddrs()[0], "CA", ca).Replace(url)), Format: "vw", Timeout: time.Minute, Getenv: func(name string) string { return env[name] }}
		s, err := Open(t.Context(), c)
		if err == nil {
			_, err = s.Latest(t.Context())
			_ = s.Close()
		}
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") || param.KindOf(err) != param.Invalid) {
			t.Errorf("%s: got %v, want %q", url, err, want)
		}
	}
}

func TestPermitLimitsBrokers(t *testing.T) {
	for url, allowed := range map[string]bool{
		"kafka://u:p@127.0.0.1:1/rows?sasl=plain&tls=true&registry=http://127.0.0.1:2": true,
		"kafka://127.0.0.1:1/other?registry=http://127.0.0.1:2":                        false,
		"kafka://127.0.0.1:1,127.0.0.1:3/rows?registry=http://127.0.0.1:2":             false,
		"kafka://127.0.0.1:1/rows?registry=http://127.0.0.1:3":                         false,
		"kafka://127.0.0.1:1/rows?registry=http://127.0.0.1:2&ca=ca.pem":               false,
		"kinesis://rows?registry=http://127.0.0.1:2":                                   false,
	} {
		c := Config{Path: job.Location(url), Format: "avro"}
		c.Options.Permit = &permit.Policy{Reads: []string{"kafka://127.0.0.1:1/rows", "http://127.0.0.1:2"}}
		if s, err := Open(t.Context(), c); err == nil {
			_ = s.Close()
			if !allowed {
				t.Errorf("%s is allowed", url)
			}
		} else if allowed || !strings.Contains(err.Error(), "--data-roots") {
			t.Errorf("%s: %v", url, err)
		}
	}
}
