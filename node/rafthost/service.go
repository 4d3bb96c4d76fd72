package rafthost

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"parley/internal/param"
	"parley/node/raftgroup"
	parleyv1 "parley/proto/parley/v1"
)

// Service returns the gRPC service of a coordinator. h is nil for one that is in no group.
func Service(h *Host) parleyv1.CouncilServer { return &raftService{host: h} }

// raftService serves the other coordinators and the command parley coordinators.
type raftService struct {
	parleyv1.UnimplementedCouncilServer
	host *Host
}

// member returns the Host, or an error for a single coordinator.
func (s *raftService) member() (*Host, error) {
	if s.host == nil {
		return nil, param.Errorf(param.Invalid, "this cluster has one coordinator and no Raft group: for high availability, start all coordinators with --coordinators 3")
	}
	return s.host, nil
}

// Step receives Raft messages from another coordinator.
func (s *raftService) Step(_ context.Context, r *parleyv1.StepRequest) (*parleyv1.StepReply, error) {
	h, err := s.member()
	for i := 0; i < len(r.GetMessages()) && err == nil; i++ {
		err = h.Step(r.GetMessages()[i])
	}
	return &parleyv1.StepReply{}, err
}

// Copy sends a snapshot of the replicated jobs.
func (s *raftService) Copy(r *parleyv1.CopyRequest, stream grpc.ServerStreamingServer[parleyv1.FetchReply]) error {
	h, err := s.member()
	if err != nil {
		return err
	}
	if !h.HasApplied(r.GetApplied()) {
		return param.Errorf(param.Retryable, "coordinator %v has not applied entry %d yet", h.ID(), r.GetApplied())
	}
	return h.coord.Stored(stream.Send)
}

// Keep copies a model from the coordinator that has just written it.
func (s *raftService) Keep(ctx context.Context, r *parleyv1.KeepRequest) (*parleyv1.KeepReply, error) {
	h, err := s.member()
	if err != nil {
		return nil, err
	}
	if to := raftgroup.ID(r.GetTo()); to != h.ID() {
		return nil, param.Errorf(param.NotOwner, "coordinator %v is no longer at this address", to)
	}
	from := raftgroup.ID(r.GetFrom())
	address := h.AddressOf(from)
	if address == "" {
		return nil, param.Errorf(param.Retryable, "the address of coordinator %v is unknown", from)
	}
	return &parleyv1.KeepReply{}, h.copyModel(ctx, param.JobID(r.GetJob()), address)
}

// leader returns the Host, or an error unless it is the leader: followers may have a stale list of members.
func (s *raftService) leader() (*Host, error) {
	h, err := s.member()
	if err != nil {
		return nil, err
	}
	if _, term := h.Leader(); term == 0 {
		return nil, param.Errorf(param.NotOwner, "this coordinator is not the leader")
	}
	return h, nil
}

// Coordinators lists the members.
func (s *raftService) Coordinators(context.Context, *parleyv1.CoordinatorsRequest) (*parleyv1.CoordinatorsReply, error) {
	h, err := s.leader()
	if err != nil {
		return nil, err
	}
	return &parleyv1.CoordinatorsReply{Members: h.Members()}, nil
}

// Members returns the voters as the leader sees them.
func (h *Host) Members() (list []*parleyv1.CoordinatorStatus) {
	for _, id := range h.Voters() {
		list = append(list, &parleyv1.CoordinatorStatus{Id: id.String(), Address: h.AddressOf(id), Leader: id == h.ID(), Alive: h.IsActive(id)})
	}
	return list
}

// Dismiss removes a member.
func (s *raftService) Dismiss(ctx context.Context, r *parleyv1.DismissRequest) (*parleyv1.DismissReply, error) {
	h, err := s.leader()
	if err != nil {
		return nil, err
	}
	id, err := raftgroup.ParseID(r.GetId())
	if err != nil {
		return nil, err
	}
	if r.GetMissingOk() && !slices.Contains(h.Voters(), id) {
		return &parleyv1.DismissReply{}, nil
	}
	return &parleyv1.DismissReply{}, h.Remove(ctx, id)
}
