package stream

import (
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"parley/internal/job"
)

// BenchmarkKafka reads the libsvm messages of the topic at the URL PARLEY_BENCH_TOPIC without parsing them:
// with franz-go's consumer, and as segments. experiments/streams runs it.
func BenchmarkKafka(b *testing.B) {
	url := os.Getenv("PARLEY_BENCH_TOPIC")
	if url == "" {
		b.Skip("PARLEY_BENCH_TOPIC is not set")
	}
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	source, err := Open(b.Context(), Config{Path: job.Location(url), Format: "libsvm"})
	check(err)
	defer source.Close()
	end, err := source.Latest(b.Context())
	check(err)
	var messages int64
	for _, offset := range end.Offsets {
		messages += offset.At
	}
	run := func(name string, read func()) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				read()
			}
			b.ReportMetric(float64(messages)*float64(b.N)/b.Elapsed().Seconds(), "messages/s")
		})
	}
	run("consumer", func() {
		k := source.(*kafka)
		client, err := kgo.NewClient(kgo.SeedBrokers(k.brokers...), kgo.ConsumeTopics(k.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		check(err)
		defer client.Close()
		for n := 0; int64(n) < messages; {
			fetches := client.PollFetches(b.Context())
			check(fetches.Err0())
			n += fetches.NumRecords()
		}
	})
	run("segments", func() {
		for at, s := (Position{}), (Segment{}); !s.Last; at = at.After(s) {
			s, err = source.Cut(b.Context(), at, &end, Limit{})
			check(err)
			_, err = source.Read(b.Context(), s) // it has no files to close
			check(err)
		}
	})
}
