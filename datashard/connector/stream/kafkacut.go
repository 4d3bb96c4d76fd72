package stream

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

func (k *kafka) Cut(ctx context.Context, from Position, until *Position, limit Limit) (s Segment, err error) {
	if from.State == nil && from.Offsets == nil {
		return cutFromEarliest(ctx, k, until, limit)
	}
	var t *kafkaTopic
	err = retry(ctx, k.Timeout, func(ctx context.Context) (err error) {
		t, err = k.describe(ctx, from.State)
		if err == nil {
			s, err = k.backlog(k.bounds(ctx, t, from), from, until)
		}
		return err
	})
	if err != nil {
		return s, err
	}
	s.State = encodeState(t.state())
	backlog := countOffsets(s)
	err = k.applyLimit(ctx, t, &s, limit.withDefaults())
	left := backlog - countOffsets(s)
	s.Lag.Behind += left
	s.Last = s.Last && left == 0
	if s.Skipped == nil {
		s.Ranges = slices.DeleteFunc(s.Ranges, func(r Range) bool { return r.From.At == r.To.At })
	}
	return s, err
}

// backlog returns a segment with all readable messages between two positions, before any limit is applied.
func (k *kafka) backlog(bounds []kafkaBounds, from Position, until *Position) (Segment, error) {
	s := Segment{Lag: Lag{Unit: "messages"}, Last: until != nil}
	if len(bounds) < len(from.Offsets) { // the metadata of a broker may be behind
		return s, param.Errorf(param.Retryable, "%s: the topic has %d partitions, but had %d: if it was recreated, train into a new output", k.name, len(bounds), len(from.Offsets))
	}
	for p, b := range bounds {
		name := strconv.Itoa(p)
		at := from.Offsets[name].At // a partition that was added begins at 0
		ended := until != nil && at >= until.Offsets[name].At
		first := at
		var gap *GoneError
		switch {
		case b.err != nil && ended:
			continue
		case b.err != nil:
			s.Lag.Unavailable, s.Last = append(s.Lag.Unavailable, name), false
			if !param.IsUnavailable(b.err) || len(s.Lag.Unavailable) == len(bounds) {
				return s, b.err
			}
			continue
		case b.truncated != nil:
			first = max(*b.truncated, b.earliest)
			gap = gone(k.name, name, at, first, "%s: partition %d was read up to offset %d, but then truncated to offset %d, "+
				"as by an unclean leader election: with data.train.on_gap: skip, the job learns the messages that it now has from there",
				k.name, p, at, *b.truncated)
		case at > b.high:
			return s, param.Errorf(param.Invalid, "%s: partition %d ends at offset %d, but was read up to offset %d, so it has lost messages or was recreated: train into a new output", k.name, p, b.high, at)
		case at < b.earliest && !ended:
			first = b.earliest
			gap = k.gone(name, at, first)
		}
		if gap != nil && !k.SkipGone {
			return s, gap
		} else if gap != nil {
			s.Skipped = append(s.Skipped, *gap)
		}
		end := max(first, b.stable)
		last := end
		if until != nil {
			last = max(first, min(end, until.Offsets[name].At))
		}
		s.Lag.Behind += end - last
		s.Lag.Held += max(0, b.high-end)
		if last > first || gap != nil {
			s.Ranges = append(s.Ranges, Range{Partition: name, From: Offset{At: first}, To: b.offset(last)})
		}
	}
	return s, nil
}

// applyLimit shortens a backlog to the limit, estimating the size of its messages from a sample. If most offsets have
// no message, as in a compacted topic, it fetches the messages in order to count them.
func (k *kafka) applyLimit(ctx context.Context, t *kafkaTopic, s *Segment, limit Limit) error {
	const largeMessage, sparse = 64 << 10, 4
	if countOffsets(*s) <= min(limit.Rows, limit.Bytes/largeMessage) {
		return nil
	}
	longest := slices.MaxFunc(s.Ranges, func(a, b Range) int { return cmp.Compare(a.To.At-a.From.At, b.To.At-b.From.At) })
	sample := newPartitionRead(longest)
	sample.limit = Limit{Rows: 64, Bytes: largeMessage}
	err := k.fetchAll(ctx, t, s.State, sample)
	if err != nil {
		return err
	}
	reads := buffer.Map(s.Ranges, newPartitionRead)
	sampled := int64(len(sample.messages))
	rows := min(limit.Rows, max(1, limit.Bytes*max(1, sampled)/(sample.size+1)))
	shorten(s, rows)
	if sample.end-longest.From.At < sparse*sampled {
		return nil
	}
	for i, r := range s.Ranges {
		share := r.To.At - r.From.At
		reads[i].limit = Limit{Rows: share, Bytes: limit.Bytes / countOffsets(*s) * share}
		if share == 0 {
			reads[i].end = r.From.At
		}
	}
	err = k.fetchAll(ctx, t, s.State, reads...)
	for i, r := range reads {
		s.Ranges[i].To.At = r.end
	}
	return err
}

func (k *kafka) gone(partition string, offset, earliest int64) *GoneError {
	return gone(k.name, partition, offset, earliest, "%s: partition %s no longer has offset %d, and its earliest offset is %d, so messages were deleted before they were learned: raise the topic's retention", k.name, partition, offset, earliest)
}

func countOffsets(s Segment) (n int64) {
	for _, r := range s.Ranges {
		n += r.To.At - r.From.At
	}
	return n
}

// shorten reduces a segment to a number of offsets. Each partition gets a share in proportion to its backlog,
// so that all of them stay at about the same time.
func shorten(s *Segment, offsets int64) {
	total := countOffsets(*s)
	if total <= offsets {
		return
	}
	for i := range s.Ranges {
		r := &s.Ranges[i]
		n := r.To.At - r.From.At
		share := offsets
		if n < total {
			share = min(n, int64(float64(offsets)*float64(n)/float64(total)))
		}
		r.To.At, offsets, total = r.From.At+share, offsets-share, total-n
	}
}
