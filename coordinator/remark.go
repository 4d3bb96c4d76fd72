package coordinator

// This file has the response by which a user's own model writes to the job's log. Nodes send it unasked, and it changes
// no scheduling.

import (
	"slices"

	"parley/internal/artifact"
	"parley/internal/param"
)

// NodeRemark is a line that a node adds to the job's log, on behalf of the process of a user's own model.
type NodeRemark struct {
	// Message is the text of the line.
	Message string
	// Warning, unless it is empty, is the code under which the report has the message too.
	Warning string
}

// apply logs the remark. Of the warnings with one code only the first counts, since many nodes may have the same cause.
func (r NodeRemark) apply(m *Machine, from *member) {
	message := r.Message
	if r.Warning != "" {
		if slices.ContainsFunc(m.nodeWarnings, func(w param.Warning) bool { return w.Code == r.Warning }) {
			return
		}
		m.nodeWarnings = append(m.nodeWarnings, param.Warning{Code: r.Warning, Message: r.Message})
		message = "warning: " + message
	}
	m.emit(Event{Kind: string(artifact.EventModel), Node: from.Node, Message: message})
}
