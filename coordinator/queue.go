package coordinator

import (
	"fmt"
	"time"
)

// Enqueue puts the job into the driver's queue until Start. Meanwhile the job learns who its members
// are, but sends them no orders. Enqueue is called before anything else.
func (m *Machine) Enqueue() {
	delete(m.times, Waiting)
	m.started = time.Time{}
	m.enter(Queued)
}

// Start takes the job out of the queue. Its time there counts against no limit.
func (m *Machine) Start(now time.Time) {
	m.now = now
	if m.phase != Queued {
		return
	}
	m.started = now
	m.enter(Waiting)
	m.emit(Event{Kind: "start", Message: fmt.Sprintf("the job leaves the queue after %.1f s", now.Sub(m.times[Queued]).Seconds())})
	m.advance()
}
