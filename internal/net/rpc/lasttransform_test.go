package rpc

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"

	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// TestLastTransform: every order arrives as it was made, and carries only the transforms that the receiver lacks.
func TestLastTransform(t *testing.T) {
	type message = parleyv1.CoordinatorMessage
	a, b := Compress([]byte(`"transform a"`)), Compress([]byte(`"transform b"`))
	pack := func(rows int64, transform []byte) []byte { return PackManifest(&plan.Manifest{Rows: rows}, transform) }
	fit := func(train, test []byte) *message {
		return &message{Body: &parleyv1.CoordinatorMessage_Fit{Fit: &parleyv1.Fit{Train: pack(1, train), Test: pack(2, test)}}}
	}
	prepare := func(train []byte) *message {
		return &message{Body: &parleyv1.CoordinatorMessage_Prepare{Prepare: &parleyv1.Prepare{Train: pack(3, train)}}}
	}
	end := &message{Body: &parleyv1.CoordinatorMessage_End{End: &parleyv1.End{}}}
	var sender, receiver LastTransform
	for i, step := range []struct {
		order  *message
		copies int
	}{
		{fit(a, a), 1}, {fit(nil, nil), 0}, {prepare(a), 0}, {prepare(a), 0}, {fit(a, b), 1}, {prepare(b), 0},
		{prepare(a), 1}, {end, 0}, {prepare(a), 1},
	} {
		m := proto.CloneOf(step.order)
		sender.Omit(m)
		sent, err := proto.Marshal(m)
		if n := bytes.Count(sent, a) + bytes.Count(sent, b); n != step.copies || err != nil {
			t.Errorf("order %d carries %d transforms, want %d (%v)", i, n, step.copies, err)
		}
		receiver.Restore(m)
		if !proto.Equal(m, step.order) {
			t.Errorf("order %d arrives as %v", i, m)
		}
	}
	if _, _, err := UnpackManifest(pack(1, []byte{})); err == nil {
		t.Error("a manifest whose transform was omitted is accepted")
	}
}
