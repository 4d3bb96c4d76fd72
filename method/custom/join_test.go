package custom

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/rows/batch"
	"parley/internal/usermodel"
)

// joinedLoad has 64 clients send 40 requests each, of one or two rows with one number. A batch takes a millisecond.
// value gives the number of a request, and model the outputs of a batch.
func joinedLoad(t *testing.T, value func(request int) float32,
	model func(context.Context, []float32) ([]float32, error)) (batches int64, isDependent bool) {
	synctest.Test(t, func(t *testing.T) {
		var count atomic.Int64
		encoding := &usermodel.Encoding{Inputs: []usermodel.Input{{Name: "x", Type: usermodel.Float}}}
		j := &joiner{module: &usermodel.Module{Encoding: encoding}, most: 2, dependent: func() { isDependent = true }}
		j.compute = func(ctx context.Context, rows *batch.CSR) ([][]float32, error) {
			count.Add(1)
			time.Sleep(time.Millisecond)
			out, err := model(ctx, rows.Values)
			return [][]float32{out}, err
		}
		var clients sync.WaitGroup
		for client := range 64 {
			clients.Go(func() {
				for i := range 40 {
					x, n := value(64*i+client), 1+client%2
					rows := &batch.CSR{Labels: make([]float32, n), Offsets: []uint32{0, 1, 2}[:n+1],
						Columns: make([]uint32, n), Values: slices.Repeat([]float32{x}, n)}
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					got, err := j.outputs(ctx, rows)
					want, wantErr := model(ctx, rows.Values)
					cancel()
					if (err == nil) != (wantErr == nil) || err == nil && !slices.Equal(got[0], want) {
						t.Errorf("%v gives %v, %v, but alone %v, %v", x, got, err, want, wantErr)
					}
				}
			})
		}
		clients.Wait()
		j.running.Wait()
		batches = count.Load()
	})
	return batches, isDependent
}

func ownNumber(request int) float32 { return float32(request) }

func TestConcurrentRequestsShareBatches(t *testing.T) {
	identity := func(_ context.Context, x []float32) ([]float32, error) { return slices.Clone(x), nil }
	if batches, isDependent := joinedLoad(t, ownNumber, identity); batches > 64*40/3 || isDependent {
		t.Errorf("there were %d batches, and a dependence was reported: %v", batches, isDependent)
	}
}

func TestRowsThatDependOnEachOtherAreNotJoined(t *testing.T) {
	lessLargest := func(_ context.Context, x []float32) (out []float32, _ error) {
		for _, value := range x {
			out = append(out, value-slices.Max(x))
		}
		return out, nil
	}
	copiesFirst := func(request int) float32 { return float32(max(request, 2000)) }
	for _, value := range []func(int) float32{ownNumber, copiesFirst} {
		if _, isDependent := joinedLoad(t, value, lessLargest); !isDependent {
			t.Error("no dependence was reported")
		}
	}
}

func TestNoRequestFailsForTheRowOfAnother(t *testing.T) {
	joinedLoad(t, ownNumber, func(ctx context.Context, x []float32) ([]float32, error) {
		switch {
		case slices.Contains(x, 1500):
			return nil, errors.New("an exception")
		case slices.Contains(x, 2000):
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return slices.Clone(x), nil
	})
}
