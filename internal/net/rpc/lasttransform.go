package rpc

import (
	"bytes"

	parleyv1 "parley/proto/parley/v1"
)

// LastTransform keeps a session from carrying the same large transform several times: for sampling, for each trial and
// for training, and with both datasets. The coordinator would send all these copies while the trainers wait.
//
// Each end of a session has one, and passes it all messages of the coordinator in their order. The zero value is ready.
type LastTransform struct {
	compressed []byte
}

// Omit removes the transform from the manifests of m that repeat the last one. It does not write to their bytes.
func (l *LastTransform) Omit(m *parleyv1.CoordinatorMessage) {
	l.eachManifest(m, func(packed *[]byte, transform, others []byte) {
		if bytes.Equal(transform, l.compressed) {
			*packed = joinManifest(nil, others)
		}
	})
}

// Restore is the inverse of Omit.
func (l *LastTransform) Restore(m *parleyv1.CoordinatorMessage) {
	l.eachManifest(m, func(packed *[]byte, transform, others []byte) {
		if len(transform) == 0 {
			*packed = joinManifest(l.compressed, others)
		}
	})
}

// eachManifest calls visit with the parts of each manifest of m that has a separate transform, and then remembers that.
func (l *LastTransform) eachManifest(m *parleyv1.CoordinatorMessage, visit func(packed *[]byte, transform, others []byte)) {
	var manifests []*[]byte
	if fit := m.GetFit(); fit != nil {
		manifests = []*[]byte{&fit.Train, &fit.Test}
	} else if prepare := m.GetPrepare(); prepare != nil {
		manifests = []*[]byte{&prepare.Train, &prepare.Test}
	}
	for _, packed := range manifests {
		transform, others, ok := cutManifest(*packed)
		if ok {
			visit(packed, transform, others)
		}
		if len(transform) > 0 {
			l.compressed = transform
		}
	}
	if m.GetEnd() != nil { // so that an idle node does not hold its memory
		*l = LastTransform{}
	}
}
