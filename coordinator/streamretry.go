package coordinator

import (
	"fmt"
	"time"

	"parley/internal/param"
)

// reopenRetry is the state of a stream job that cannot open its checkpoints or its data again after a failure.
type reopenRetry struct {
	first, last time.Time // of the errors in a row
	node        param.NodeID
	err         error
}

// retryGap is the time without errors after which the next one begins a new series.
const retryGap = time.Minute

// retriesReopening reports whether an error is waited out, and notes it if so. A stream that has run for months must
// not end because its storage was away during a failover. A new job reports the same error at once.
func (m *Machine) retriesReopening(node param.NodeID, err error) bool {
	_, trained := m.times[Training]
	if m.stream == nil || !trained && m.incarnation == 0 {
		return false
	}
	r := &m.stream.reopen
	if m.now.Sub(r.last) > retryGap {
		r.first = m.now
		m.emit(Event{Kind: "failure", Node: node, Message: fmt.Sprintf("%v; retrying for up to %v", m.errorAt(node, err), m.limits.Trainer)})
	}
	*r = reopenRetry{first: r.first, last: m.now, node: node, err: err}
	return m.now.Sub(r.first) < m.limits.Trainer
}

// backsOff reports whether it is too early for the next attempt.
func (m *Machine) backsOff() bool {
	return m.stream != nil && m.now.Sub(m.stream.reopen.last) < pollEvery
}
