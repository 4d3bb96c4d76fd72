package httpapi

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"parley/internal/param"
)

const (
	// maxStreams bounds the open event streams.
	maxStreams = 256
	// streamWriteTimeout drops a client that stops reading. It gets the missed events when it reconnects.
	streamWriteTimeout = 10 * time.Second
	// sendBytes is the socket send buffer of an event stream. The default of megabytes would hide a stalled client.
	sendBytes = 8 << 10
	// pausePerStream, times the number of open streams, is how long a stream pauses after each write. That caps the
	// total rate of writes, however many streams are open.
	pausePerStream = 10 * time.Millisecond
	// outcomeID is the event ID of a job's outcome. A browser reopens a closed stream with the last ID that it got as
	// Last-Event-ID, so this value tells the server that nothing is left to send.
	outcomeID = 1<<31 - 1
)

// events streams what happens to a job, from its first event or from the one
// after Last-Event-ID, to its outcome.
func (a *api) events(w http.ResponseWriter, q *http.Request) {
	id, err := idOf(q)
	if err != nil {
		writeError(w, err, http.StatusNotFound)
		return
	}
	at := feedCursor{}
	if last := q.Header.Get("Last-Event-ID"); last != "" {
		if at.events, err = strconv.Atoi(last); err != nil || at.events < 0 {
			problem(w, http.StatusBadRequest, fmt.Sprintf("Last-Event-ID %.40q is not an event number", last))
			return
		}
		if at.events == outcomeID {
			w.WriteHeader(http.StatusNoContent) // stops the browser from reconnecting
			return
		}
	}
	select {
	case a.streams <- struct{}{}:
		defer func() { <-a.streams }()
	default:
		if askToRetry(w, q) {
			return
		}
		w.Header().Set("Retry-After", "5")
		problem(w, http.StatusServiceUnavailable, fmt.Sprintf("%d event streams are open, which is the limit of this node", maxStreams))
		return
	}
	a.metrics.streams.Inc()
	defer a.metrics.streams.Dec()
	of := feedKey{job: id, token: Token(q.Context())}
	s := a.feeds.subscribe(of)
	defer a.feeds.unsubscribe(of, s)
	stream := &eventStream{w: w, control: http.NewResponseController(w), pause: func() time.Duration { return time.Duration(len(a.streams)) * pausePerStream }}
	if err := stream.follow(q.Context(), s, at); errors.Is(err, os.ErrDeadlineExceeded) {
		a.metrics.dropped.Inc()
	} else if err != nil && !stream.started && (!param.IsUnavailable(err) || !askToRetry(w, q)) {
		writeError(w, err, http.StatusNotFound)
	}
}

// askToRetry tells an event-stream client that cannot be served now to retry in 5 seconds, and reports whether the
// client is one. It responds with status 200, because browsers stop reconnecting after any other.
func askToRetry(w http.ResponseWriter, q *http.Request) bool {
	if !strings.Contains(q.Header.Get("Accept"), "text/event-stream") {
		return false
	}
	w.Header().Set("Content-Type", "text/event-stream")
	io.WriteString(w, "retry: 5000\n\n")
	return true
}

// eventStream is an open response of server-sent events.
type eventStream struct {
	w       http.ResponseWriter
	control *http.ResponseController
	pause   func() time.Duration // after each write
	started bool
}

// writeBuffers are pooled, so that idle streams hold no buffer.
var writeBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// follow writes a feed from a cursor on, until the job ends or the client disconnects or stops reading.
func (s *eventStream) follow(ctx context.Context, told *eventFeed, at feedCursor) error {
	for {
		b := writeBuffers.Get().(*bytes.Buffer)
		b.Reset()
		more, over, err := told.next(b, &at)
		news := b.Len() > 0
		if news {
			if err := s.write(ctx, b.Bytes()); err != nil {
				return err
			}
		}
		writeBuffers.Put(b)
		switch {
		case over:
			return err
		case more == nil:
			continue
		}
		if news {
			select {
			case <-time.After(s.pause()):
			case <-told.done: // the outcome is sent without a pause
			case <-ctx.Done():
				return nil
			}
		}
		select {
		case <-more:
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *eventStream) write(ctx context.Context, text []byte) error {
	if !s.started {
		s.begin(ctx)
		text = append([]byte("retry: 1000\n\n"), text...)
	}
	err := s.control.SetWriteDeadline(time.Now().Add(streamWriteTimeout))
	if err == nil {
		_, err = s.w.Write(text)
	}
	if err == nil {
		err = s.control.Flush()
	}
	return err
}

// begin writes the header, and lifts the read deadline of short requests.
func (s *eventStream) begin(ctx context.Context) {
	s.started = true
	c := ctx.Value(connKey{})
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	if plain, ok := c.(interface{ SetWriteBuffer(int) error }); ok {
		plain.SetWriteBuffer(sendBytes) // on failure, a stalled client is only detected later
	}
	s.control.SetReadDeadline(time.Time{}) // a writer that does not support deadlines has none to lift
	s.w.Header().Set("Content-Type", "text/event-stream")
	s.w.WriteHeader(http.StatusOK)
}
