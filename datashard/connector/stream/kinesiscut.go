package stream

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/process/clock"
)

// idleProgress is how often the position of an idle shard records that nothing has arrived. Without that, a
// quiet period longer than the retention could not be told from expired records.
const idleProgress = time.Hour

// expiryMargin is how far from expiry the first records that a job reads must be, so that all trainers can still fetch
// them.
const expiryMargin = time.Minute

// shardCut is the state of one shard during a call of Cut.
type shardCut struct {
	id       string
	from     shardMark
	until    *shardMark // nil without an end
	cursor   *shardCursor
	reached  bool // the cursor is at the job's end position, or at the end of the shard
	budget   Limit
	messages []message
	lost     *GoneError
	err      error
}

func (k *kinesis) Cut(ctx context.Context, from Position, until *Position, limit Limit) (Segment, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	state, err := k.describeLocked(ctx, from.State)
	if err != nil {
		return Segment{}, err
	}
	shards, _, err := k.shards(ctx)
	if err != nil {
		return Segment{}, err
	}
	s := Segment{State: encodeState(state), Lag: Lag{Unit: "milliseconds"}, Last: until != nil}
	if err := k.forgetExpired(&s, from, shards); err != nil {
		return Segment{}, err
	}
	cuts := k.readableLocked(&s, shards, from, until)
	limit, n := limit.withDefaults(), int64(max(1, len(cuts)))
	retention := k.mu.summary.retention()
	// Each cut keeps its error, also that of a cancellation, so none may be skipped.
	_ = parallel.TryAtOnce(context.WithoutCancel(ctx), len(cuts), shardsAtOnce, func(_ context.Context, i int) error {
		if cuts[i].err = k.checkRetention(ctx, cuts[i], retention); cuts[i].err == nil {
			cuts[i].budget = Limit{Rows: min(max(1, limit.Rows/n), maxRecords), Bytes: max(1, limit.Bytes/n)}
			cuts[i].err = k.cutShard(ctx, cuts[i], k.now().Add(-retention))
		}
		return nil
	})
	err = k.collectLocked(&s, cuts)
	if s.Empty() && s.Searching { // the caller may ask again at once, and other consumers need calls too
		clock.Sleep(ctx, time.Second)
	}
	return s, err
}

// forgetExpired drops the shards from the position that Kinesis no longer lists.
func (k *kinesis) forgetExpired(s *Segment, from Position, shards []shard) error {
	for _, id := range slices.Sorted(maps.Keys(from.Offsets)) {
		if slices.ContainsFunc(shards, func(s shard) bool { return s.ID == id }) {
			continue
		}
		if m := shardMarkOf(from.Offsets[id]); !m.ended {
			if !k.SkipGone {
				return k.gone(id, m.last, "")
			}
			s.Skipped = append(s.Skipped, *k.gone(id, m.last, ""))
			s.Ranges = append(s.Ranges, Range{Partition: id, From: m.offset(), To: m.offset()})
		}
		s.Forget = append(s.Forget, id)
	}
	return nil
}

// readableLocked returns the shards that can be read now: those not yet read to their end whose parent shards have
// been, which keeps records in order across a resharding.
func (k *kinesis) readableLocked(s *Segment, shards []shard, from Position, until *Position) (cuts []*shardCut) {
	unfinished := map[string]bool{}
	for _, listed := range shards {
		c := &shardCut{id: listed.ID}
		c.from = shardMarkOf(from.Offsets[c.id])
		if unfinished[c.id] = !c.from.ended; c.from.ended {
			continue
		}
		if until != nil {
			end, existed := until.Offsets[c.id]
			if !existed {
				continue
			}
			c.until = new(shardMarkOf(end))
		}
		if unfinished[listed.Parent] || unfinished[listed.AdjacentParent] {
			s.Last = false
			s.Lag.Behind = 1 // the lag is unknown, but not 0
			continue
		}
		if c.cursor = k.mu.cursors[c.id]; c.cursor == nil || c.cursor.at.last != c.from.last || c.cursor.at.since != c.from.since || c.cursor.at.first != c.from.first {
			c.cursor = &shardCursor{shard: listed.ID}
		}
		c.cursor.at = c.from
		cuts = append(cuts, c)
	}
	return cuts
}

// checkRetention finds out whether records after a mark may have expired. Kinesis would silently continue
// with the oldest one.
func (k *kinesis) checkRetention(ctx context.Context, c *shardCut, retention time.Duration) error {
	if c.from.seen == 0 || k.now().Sub(time.UnixMilli(c.from.seen)) < retention {
		return nil
	}
	oldest := &shardCursor{shard: c.id}
	if err := k.skipTo(ctx, oldest, 1); err != nil {
		return err
	}
	if oldest.at.last != "" && oldest.at.seen <= c.from.seen {
		return nil
	}
	if c.lost = k.gone(c.id, c.from.last, oldest.at.last); !k.SkipGone {
		return c.lost
	}
	c.from = shardMark{count: c.from.count}
	c.cursor.at = c.from
	return nil
}

// cutShard advances the cursor until the budget is spent or the shard has no more. Records before horizon expire.
func (k *kinesis) cutShard(ctx context.Context, c *shardCut, horizon time.Time) error {
	const emptyResponses = 4 // a shard allows 5 calls per second
	c.reached = c.endsBefore(c.cursor.nextArrival)
	for empty := 0; empty < emptyResponses && !c.reached && c.budget.Rows > 0 && c.budget.Bytes > 0; empty++ {
		m := c.cursor.at
		asked := min(c.budget.Rows, c.cursor.recordsIn(min(c.budget.Bytes, responseBytes)))
		records, caughtUp, err := k.next(ctx, c.cursor, asked)
		if err != nil {
			return err
		}
		if len(records) > 0 {
			empty = -1
			if m.count == c.from.count && (m.seen == 0 || k.SkipGone) {
				k.skipExpiring(c, &m, records[0], horizon)
			}
			c.take(m, records)
		}
		c.reached = c.reached || c.cursor.at.ended || caughtUp && c.until != nil && !c.until.ended
		if caughtUp || c.until == nil && c.cursor.behind == 0 && int64(len(records)) < asked {
			break
		}
	}
	return nil
}

// skipExpiring moves a mark past the records that are about to expire, if the next one is among them.
func (k *kinesis) skipExpiring(c *shardCut, m *shardMark, next kinesisRecord, horizon time.Time) {
	left := time.UnixMilli(next.ApproximateArrivalTimestamp.millis()).Sub(horizon)
	// A record that is over an hour past its retention shows that the server does not delete on time.
	if left >= expiryMargin/2 || left < -time.Hour {
		return
	}
	since := horizon.Add(expiryMargin).UnixMilli()
	isNew := m.seen == 0
	*m = shardMark{count: m.count, since: since, seen: since}
	if isNew { // the job begins here, so there is no gap in its rows
		return
	}
	c.lost = cmp.Or(c.lost, gone(k.name, c.id, next.SequenceNumber, "",
		"%s: the records of %s that expire within %v, from sequence number %s on", k.name, c.id, expiryMargin, next.SequenceNumber))
}

// take adds the records after a mark that belong to the segment, and moves the cursor back to the last of them.
func (c *shardCut) take(m shardMark, records []kinesisRecord) {
	m.ended = c.cursor.at.ended
	c.cursor.nextArrival = 0
	for _, r := range records {
		arrival := r.ApproximateArrivalTimestamp.millis()
		if m.last == "" && arrival < m.since {
			continue
		}
		c.reached = c.endsBefore(arrival)
		if c.reached || c.budget.Bytes <= 0 {
			m.ended = false
			c.cursor.iterator = ""
			c.cursor.nextArrival = arrival
			break
		}
		if m.count == c.from.count {
			m.first = r.SequenceNumber
		}
		m.pass(r)
		c.messages = appendRecord(c.messages, r)
		c.budget.Rows--
		c.budget.Bytes -= int64(len(r.Data))
	}
	c.cursor.at = m
}

// endsBefore reports whether a time of arrival is after the end of the job.
func (c *shardCut) endsBefore(arrival int64) bool {
	return c.until != nil && !c.until.ended && arrival >= c.until.since
}

// collectLocked puts the shards' parts into the segment.
func (k *kinesis) collectLocked(s *Segment, cuts []*shardCut) error {
	k.mu.cursors = map[string]*shardCursor{}
	k.mu.fetched = map[Range][]message{}
	for _, c := range cuts {
		if s.Last = s.Last && c.reached && c.err == nil; c.err != nil {
			if s.Lag.Unavailable = append(s.Lag.Unavailable, c.id); !param.IsUnavailable(c.err) || len(s.Lag.Unavailable) == len(cuts) {
				return c.err
			}
			continue
		}
		to := c.cursor.at
		k.mu.cursors[c.id], s.Lag.Behind = c.cursor, max(s.Lag.Behind, c.cursor.behind)
		s.Searching = s.Searching || !c.reached && c.cursor.behind > 0
		if c.lost != nil {
			s.Skipped = append(s.Skipped, *c.lost)
		}
		idle := to.seen-c.from.seen >= idleProgress.Milliseconds()
		if to.count > c.from.count || to.ended || idle || c.lost != nil {
			r := Range{Partition: c.id, From: c.from.offset(), To: to.offset()}
			s.Ranges = append(s.Ranges, r)
			k.mu.fetched[r] = c.messages
		}
	}
	return nil
}
