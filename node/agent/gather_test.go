package agent

import (
	"context"
	"io"
	"slices"
	"testing"

	"google.golang.org/grpc"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/plan"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psclient"
)

// fixedRange is a server with one range, which it sends in pieces that end within columns.
type fixedRange struct {
	grpc.ClientConnInterface
	grpc.ClientStream
	weights []float32
}

func (r *fixedRange) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return r, nil
}
func (r *fixedRange) SendMsg(any) error { return nil }
func (r *fixedRange) CloseSend() error  { return nil }

func (r *fixedRange) RecvMsg(m any) error {
	n := min(len(r.weights), 20_000)
	if n == 0 {
		return io.EOF
	}
	m.(*parleyv1.ReadReply).Weights, r.weights = buffer.View[byte](r.weights[:n]), r.weights[n:]
	return nil
}

// TestLinearModelAsFM: converting the columns while they are read gives the same as converting the whole model.
func TestLinearModelAsFM(t *testing.T) {
	const columns, classes = 10_000, 3
	j, err := job.Parse("/job.yaml", []byte("{data: {train: a.svm}, model: {kind: fm, loss: softmax, rank: 40}, "+
		"optimizer: adagrad, run: {workers: 1, batch: 1, epochs: 1}, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	j.Model.Outputs = classes
	linear := make([]float32, (columns+1)*classes)
	for i := range linear {
		linear[i] = float32(i) / 7
	}
	dial := func(string) (grpc.ClientConnInterface, error) { return &fixedRange{weights: linear}, nil }
	train := &plan.Manifest{Rows: 9, Columns: columns, Shards: plan.Shards{{Rows: 9}}}
	train.Labels = slices.Grow(train.Labels, classes)[:classes]
	g := &parameterWriter{job: j, described: artifact.ModelDescription{Linear: true}, ranges: 1,
		layout: plan.New(j, train).Layout, client: psclient.New(psclient.Config{Servers: []string{"s"}, Dial: dial})}
	if err := g.read(t.Context()); err != nil {
		t.Fatal(err)
	}
	var got []float32
	err = g.columns(t.Context(), func(first uint32, some []float32) error {
		got = append(got[:int(first)*g.layout.Width], some...)
		return nil
	})
	var norm linalg.Norms
	norm.Add(linear[:columns*classes])
	want := method.HooksOf(j).(linearEmbedder).FromLinear(j, nil, linear)
	if err != nil || !slices.Equal(append(got, g.tail...), want) || g.norm != norm {
		t.Errorf("the parameters differ, or the norms %v and %v; error %v", g.norm, norm, err)
	}
}

// countedRange is a fixedRange that can be read any number of times.
type countedRange struct {
	fixedRange
	reads int
}

func (r *countedRange) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	r.reads++
	return &fixedRange{weights: slices.Clone(r.weights)}, nil
}

// TestSmallModelIsReadOnce: the pass for the penalty keeps the columns for writing them.
func TestSmallModelIsReadOnce(t *testing.T) {
	const columns = 50_000
	j, err := job.Parse("/job.yaml", []byte("{data: {train: a.svm}, model: logistic, optimizer: adagrad, "+
		"run: {workers: 1, batch: 1, epochs: 1}, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	server := &countedRange{fixedRange: fixedRange{weights: make([]float32, columns+1)}}
	for i := range server.weights {
		server.weights[i] = float32(i)
	}
	dial := func(string) (grpc.ClientConnInterface, error) { return server, nil }
	train := &plan.Manifest{Rows: 9, Columns: columns, Shards: plan.Shards{{Rows: 9}}}
	g := &parameterWriter{job: j, l2: 1, ranges: 1, layout: plan.New(j, train).Layout, tail: server.weights[columns:],
		client: psclient.New(psclient.Config{Servers: []string{"s"}, Dial: dial})}
	if err := g.prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	var got []float32
	err = g.columns(t.Context(), func(_ uint32, some []float32) error {
		got = append(got, some...)
		return nil
	})
	if err != nil || server.reads != 1 || !slices.Equal(got, server.weights[:columns]) {
		t.Errorf("the columns differ, or were read %d times; error %v", server.reads, err)
	}
}
