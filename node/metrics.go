package node

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/grpc"

	"parley/internal/net/rpc"
	"parley/node/httpapi"
)

// The gRPC service by which a Monitor gets a node's own metrics. It has no .proto file, since it has no request and
// its replies are Prometheus's own message, MetricFamily.
const (
	metricsService = "parley.v1.Metrics"
	gatherMethod   = "/" + metricsService + "/Gather"
)

// gatherTimeout bounds the wait for the members' metrics.
const gatherTimeout = 2500 * time.Millisecond

func (n *Node) registerMetrics(r grpc.ServiceRegistrar) {
	gather := grpc.StreamDesc{StreamName: "Gather", Handler: n.sendMetrics, ServerStreams: true}
	r.RegisterService(&grpc.ServiceDesc{ServiceName: metricsService, Streams: []grpc.StreamDesc{gather}}, nil)
}

// sendMetrics sends the node's own metrics, each with the label node.
func (n *Node) sendMetrics(_ any, stream grpc.ServerStream) error {
	families, err := httpapi.LabeledMetrics(n.httpConfig(n.newBackend()))
	for _, family := range families {
		if err := stream.SendMsg(family); err != nil {
			return err
		}
	}
	return err
}

// gather returns the own metrics of all members. One that does not answer in time is left out, so that it does not
// hide the others.
func (m *Monitor) gather() ([]*dto.MetricFamily, error) {
	if m.ready() != nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), gatherTimeout)
	defer cancel()
	status, err := m.backend.Status(ctx)
	if err != nil {
		return nil, err
	}
	families := make([][]*dto.MetricFamily, len(status.Members))
	var group sync.WaitGroup
	for i, member := range status.Members {
		group.Go(func() { families[i], _ = m.metricsOf(ctx, member.Bind) })
	}
	group.Wait()
	return slices.Concat(families...), nil
}

func (m *Monitor) metricsOf(ctx context.Context, address string) (families []*dto.MetricFamily, err error) {
	conn, err := m.dial(address, rpc.Control)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, gatherMethod)
	for err == nil {
		family := new(dto.MetricFamily)
		if err = stream.RecvMsg(family); errors.Is(err, io.EOF) {
			return families, nil
		}
		families = append(families, family)
	}
	return nil, err
}
