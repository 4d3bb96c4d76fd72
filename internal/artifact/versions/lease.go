package versions

// This file is the lock of an output in an object store. The holder keeps rewriting an object of its own. Whoever finds
// such an object watches it: if it changes, the holder is alive, and if it does not, it is deleted. That needs no
// synchronized clocks, but only listings that show what has been written: of two commands that write their objects and
// then list, at least one sees the other's.

import (
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/storage/checkpoint"
)

// leasePrefix begins the names of the objects.
const leasePrefix = ".locks/"

const (
	// A holder renews its lease every renewEvery. It has lost it after leaseTimeout, which allows for a few slow or failed
	// requests, and is how long the first command after a kill waits.
	renewEvery   = 2 * time.Second
	leaseTimeout = 12 * time.Second
	// watchEvery is the time between two looks at the object of another command.
	watchEvery = 250 * time.Millisecond
)

// lease is a lock that this command holds.
type lease struct {
	output *Output
	name   string
	stop   context.CancelFunc // ends the renewals
	ended  chan struct{}      // closed when they have ended
}

func takeLease(ctx context.Context, o *Output) (*lease, error) {
	l := &lease{output: o, name: leasePrefix + rand.Text(), ended: make(chan struct{})}
	for {
		if err := l.outlastOthers(ctx); err != nil {
			return nil, err
		}
		isAlone, err := l.announce(ctx)
		if isAlone {
			break
		}
		l.withdraw()
		if err != nil {
			return nil, fmt.Errorf("lock %s: %w", o, err)
		}
		// Another command has come at the same moment. The random pause lets one of the two be first the next time.
		if !clock.Sleep(ctx, mathrand.N(renewEvery)) {
			return nil, context.Cause(ctx)
		}
	}
	renewing, stop := context.WithCancel(context.WithoutCancel(ctx)) // an interrupted job still writes a checkpoint
	l.stop = stop
	go l.renew(renewing)
	return l, nil
}

// announce writes the object of the lease, and reports whether it is the only one.
func (l *lease) announce(ctx context.Context) (isAlone bool, err error) {
	if err := l.write(ctx, 0); err != nil {
		return false, err
	}
	names, err := l.output.store.List(ctx, leasePrefix)
	return err == nil && len(names) == 1 && names[0] == l.name, err
}

func (l *lease) write(ctx context.Context, renewals int) error {
	return l.output.store.Write(ctx, l.name, checkpoint.Text(fmt.Sprintln("renewals:", renewals)))
}

// outlastOthers waits until the objects of other commands are gone, and deletes those that have not been renewed in time.
// It fails as soon as one is renewed.
func (l *lease) outlastOthers(ctx context.Context) error {
	type sighting struct {
		text string
		time time.Time
	}
	o, first := l.output, map[string]sighting{}
	for {
		names, err := o.store.List(ctx, leasePrefix)
		if err != nil || len(names) == 0 {
			return err
		}
		for _, name := range names {
			text, err := o.read(ctx, name)
			earlier, seen := first[name]
			switch {
			case err != nil && ctx.Err() == nil && isReplaced(err):
				return o.busyError()
			case err != nil:
				return err
			case text == nil: // it has just been released
			case !seen:
				first[name] = sighting{string(text), time.Now()}
			case string(text) != earlier.text:
				return o.busyError()
			case time.Since(earlier.time) >= leaseTimeout:
				if err := o.store.Remove(ctx, name); err != nil {
					return err
				}
			}
		}
		if !clock.Sleep(ctx, watchEvery) {
			return context.Cause(ctx)
		}
	}
}

// isReplaced reports whether reading an object has failed because it was rewritten meanwhile.
func isReplaced(err error) bool { return param.KindOf(err) == param.Corrupt }

func (l *lease) renew(ctx context.Context) {
	defer close(l.ended)
	for renewals := 1; clock.Sleep(ctx, renewEvery); renewals++ {
		if isLost := l.renewOnce(ctx, renewals); isLost {
			return
		}
	}
}

// renewOnce rewrites the object, unless another command has deleted it. So check finds that the lease is lost. If a request
// fails, the next renewal may still be in time.
func (l *lease) renewOnce(ctx context.Context, renewals int) (isLost bool) {
	// The store would retry the write for minutes, and so bring back an object that was deleted after it was read.
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout-2*renewEvery)
	defer cancel()
	text, err := l.output.read(ctx, l.name)
	if err == nil && text != nil {
		_ = l.write(ctx, renewals)
	}
	return err == nil && text == nil
}

// check returns an error if another command has taken the lock over. l may be nil.
func (l *lease) check(ctx context.Context) error {
	if l == nil {
		return nil
	}
	names, err := l.output.store.List(ctx, l.name)
	if err == nil && len(names) == 0 {
		return fmt.Errorf("another command has taken over %s, because this one was stalled or cut off from the store for "+
			"more than %v: run it again", l.output, leaseTimeout)
	}
	return err
}

func (l *lease) release() {
	l.stop()
	<-l.ended
	l.withdraw()
}

// withdraw removes the object of the lease. If that fails, the next command waits until it has expired.
func (l *lease) withdraw() {
	ctx, cancel := context.WithTimeout(context.Background(), leaseTimeout)
	defer cancel()
	_ = l.output.store.Remove(ctx, l.name)
}
