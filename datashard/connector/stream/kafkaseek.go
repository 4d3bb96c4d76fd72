package stream

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"parley/internal/param"
	"parley/internal/stream/segment"
)

func (k *kafka) Latest(ctx context.Context) (Position, error) {
	return k.Seek(ctx, segment.Start{Latest: true})
}

// Seek returns the position at which a job begins. A time is compared with the timestamps of the messages.
func (k *kafka) Seek(ctx context.Context, start segment.Start) (Position, error) {
	return retryValue(ctx, k.Timeout, func(ctx context.Context) (Position, error) { return k.seek(ctx, start) })
}

func (k *kafka) seek(ctx context.Context, start segment.Start) (Position, error) {
	t, err := k.describe(ctx, nil)
	if err != nil {
		return Position{}, err
	}
	bounds := k.bounds(ctx, t, Position{}) // before the search by time, or a message between the two would be missed
	timed := slices.Repeat([]listedOffset{{offset: -1}}, len(bounds))
	if !start.Time.IsZero() {
		k.eachLeader(t, t.partitions(), func(b *kgo.Broker, led []int32) {
			found := k.listOffsets(ctx, b, led, max(0, start.Time.UnixMilli()), readUncommitted)
			for _, p := range led {
				timed[p] = found[p]
			}
		})
	}
	position := Position{Offsets: map[string]Offset{}, State: encodeState(t.state())}
	for p, b := range bounds {
		at := b.earliest
		switch {
		case b.err != nil || timed[p].err != nil:
			return Position{}, k.explain(cmp.Or(b.err, timed[p].err))
		case timed[p].offset >= 0:
			at = max(at, timed[p].offset)
		case !start.Time.IsZero():
			at = b.high
		case start.Latest:
			at = b.stable
		}
		position.Offsets[strconv.Itoa(p)] = b.offset(at)
	}
	for _, name := range slices.Sorted(maps.Keys(start.Offsets)) {
		position.Offsets[name], err = k.parseStart(bounds, name, start.Offsets[name])
		if err != nil {
			return Position{}, err
		}
	}
	return position, nil
}

// parseStart returns the offset that a job gives for a partition.
func (k *kafka) parseStart(bounds []kafkaBounds, partition, offset string) (Offset, error) {
	p, _ := strconv.Atoi(partition)
	if strconv.Itoa(p) != partition || p < 0 || p >= len(bounds) {
		return Offset{}, param.Errorf(param.Invalid, "data.train.start: %s has no partition %q: give one from 0 to %d",
			k.name, partition, len(bounds)-1)
	}
	b := bounds[p]
	at, err := strconv.ParseInt(offset, 10, 64)
	if err != nil || at < b.earliest || at > b.high {
		return Offset{}, param.Errorf(param.Invalid,
			"data.train.start: partition %d of %s has no offset %s: give one from %d to %d", p, k.name, offset, b.earliest, b.high)
	}
	return b.offset(at), nil
}
