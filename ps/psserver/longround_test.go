package psserver

import (
	"context"
	"errors"
	"testing"

	"parley/ps"
)

// TestSupersededReplica: the late calls for a replica that was given up leave its successor alone.
func TestSupersededReplica(t *testing.T) {
	s := New()
	created := s.Create("j", 0, ranges(spec(t, 0, 2)))
	_, frozen, err := s.BeginReplica(t.Context(), "j", 0, ReplicaOptions{})
	if err != nil {
		t.Fatal(errors.Join(created, err))
	}
	defer frozen.Drop()
	old, cancel := context.WithCancel(t.Context())
	cancel()
	_, _, begun := s.BeginReplica(old, "j", 0, ReplicaOptions{})
	attached := s.AttachReplica(old, "j", 0, nil, func(error) {})
	if begun == nil || attached == nil {
		t.Errorf("BeginReplica returns %v, AttachReplica %v", begun, attached)
	}
}

// TestDropWhileComputing: dropping waits for no computation, and a dropped replica is reported until its own ends.
func TestDropWhileComputing(t *testing.T) {
	s := New()
	err := errors.Join(s.Create("j", 0, ranges(spec(t, 0, 2))), s.AdoptReplica("j", 1, 0, ps.NewRange(spec(t, 1, 2))))
	if err != nil {
		t.Fatal(err)
	}
	both := s.hosted()
	both[0].locked(func() {
		both[1].locked(func() {
			s.DropReplicas("j", 1, 0)
			s.Drop("j", "stopped")
			if len(s.Computing()) != 1 {
				t.Error("the computation is not reported")
			}
		})
	})
	if len(s.Computing()) != 0 {
		t.Error("it is still reported")
	}
}
