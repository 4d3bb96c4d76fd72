package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"parley/internal/artifact"
	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// eventFeed buffers the events of one job for all event streams that follow it on this node, so that the
// coordinator is watched once and each message is encoded once. There is no per-client buffer: a slow client
// skips statuses, but never events. With authentication, all readers of a feed have the same token, and the
// feed ends when the token does.
type eventFeed struct {
	end  context.CancelFunc
	done chan struct{} // closed when the feed's goroutine has ended
	// readers is how many streams there are; the lock of feedRegistry guards it.
	readers int

	mu          sync.Mutex
	events      [][]byte // messages, from the job's first on
	status      []byte   // the last message
	statusCount int      // how many statuses there were
	outcome     []byte
	over        bool
	err         error         // why the feed ended without an outcome
	changed     chan struct{} // closed when there is more
}

// feedKey identifies an eventFeed: the job, and the token of its readers.
type feedKey struct{ job, token string }

// feedRegistry holds the eventFeeds that have readers.
type feedRegistry struct {
	follower     JobFollower
	authenticate func(context.Context) (*pki.Caller, error) // fails once the token is invalid
	mu           sync.Mutex
	open         map[feedKey]*eventFeed
}

// subscribe returns the feed of a job, starting it if necessary. Call unsubscribe when done.
func (all *feedRegistry) subscribe(of feedKey) *eventFeed {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.open[of]
	if s == nil || s.ended() {
		ctx, cancel := context.WithCancel(context.WithValue(context.Background(), tokenKey{}, of.token))
		s = &eventFeed{end: cancel, done: make(chan struct{}), changed: make(chan struct{})}
		all.open[of] = s
		go func() {
			defer close(s.done)
			s.finish(all.follow(ctx, of.job, s))
		}()
	}
	s.readers++
	return s
}

// follow fills a feed. The coordinator sends an update twice a second, and the token is checked each time.
func (all *feedRegistry) follow(ctx context.Context, id string, s *eventFeed) error {
	return all.follower.Follow(ctx, id, func(u JobUpdate) error {
		if _, err := all.authenticate(ctx); err != nil {
			return err
		}
		return s.publish(u)
	})
}

// unsubscribe releases a feed. The last reader stops it, and waits until it has ended.
func (all *feedRegistry) unsubscribe(of feedKey, s *eventFeed) {
	all.mu.Lock()
	s.readers--
	last := s.readers == 0
	if last && all.open[of] == s {
		delete(all.open, of)
	}
	all.mu.Unlock()
	if last {
		s.end()
		<-s.done
	}
}

func (s *eventFeed) ended() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.over
}

// publish takes an update: events with their numbers, status and outcome.
func (s *eventFeed) publish(u JobUpdate) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range u.Events {
		s.events = append(s.events, fmt.Appendf(nil, "id: %d\nevent: event\ndata: %s\n\n", len(s.events)+1, artifact.WithoutRows(e)))
	}
	if u.Status != nil {
		s.status = message("status", u.Status)
		s.statusCount++
	}
	if u.Outcome != nil {
		s.outcome, s.over = append(fmt.Appendf(nil, "id: %d\n", outcomeID), message("outcome", u.Outcome)...), true
	}
	s.wakeLocked()
	return nil
}

func (s *eventFeed) finish(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err, s.over = err, true
	s.wakeLocked()
}

func (s *eventFeed) wakeLocked() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// pieceBytes is about how much a stream writes at a time.
const pieceBytes = 32 << 10

// feedCursor is the position of a stream in an eventFeed.
type feedCursor struct{ events, statusCount int }

// next appends what follows the cursor and advances it: first events, then the status, then the outcome. If
// there is nothing new, more is closed when there is.
func (s *eventFeed) next(b *bytes.Buffer, at *feedCursor) (more <-chan struct{}, over bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if param.KindOf(s.err) == param.Unauthenticated {
		return nil, true, s.err // an invalid token does not get buffered events either
	}
	for ; at.events < len(s.events); at.events++ {
		if b.Len() >= pieceBytes {
			return nil, false, nil
		}
		b.Write(s.events[at.events])
	}
	if at.statusCount < s.statusCount {
		b.Write(s.status)
		at.statusCount = s.statusCount
	}
	b.Write(s.outcome)
	return s.changed, s.over, s.err
}

func message(kind string, v any) []byte {
	text := panics.Must(json.Marshal(v))
	return fmt.Appendf(nil, "event: %s\ndata: %s\n\n", kind, text)
}
