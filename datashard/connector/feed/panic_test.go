package feed

import (
	"context"
	"testing"

	"parley/datashard"
	"parley/datashard/connector/stream"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/stream/streamjob"
)

type panickingSource struct{ stream.Source }

func (panickingSource) Read(context.Context, stream.Segment) (*stream.Data, error) { panic("injected") }
func (panickingSource) Close() error                                               { return nil }

func TestPrefetchPassesPanicsOn(t *testing.T) {
	f := New(t.Context(), panickingSource{}, datashard.Options{})
	defer f.Close()
	f.format = &rowFormat{head: new(plan.Manifest)}
	f.Prefetch(streamjob.Entry{})
	p := panics.Catch(func() { _, _ = f.Part(t.Context(), streamjob.Entry{}) })
	if p == nil || p.Value != "injected" {
		t.Errorf("the reader gets %v", p)
	}
}
