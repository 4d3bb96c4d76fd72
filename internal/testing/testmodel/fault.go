package testmodel

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"parley/custom"
)

// fault is the misbehaviour that the arguments ask for.
type fault struct {
	kind  string
	from  int
	once  string
	sleep time.Duration

	trained int      // the number of training batches so far
	hoard   [][]byte // keeps the memory from the garbage collector
}

// apply is called at the end of a batch. It returns the loss that the model is to report.
func (f *fault) apply(b *custom.Batch, loss float64) (float64, error) {
	time.Sleep(f.sleep)
	if !f.isDue(b) {
		return loss, nil
	}
	switch f.kind {
	case "panic":
		panic("the test model panics")
	case "error":
		return 0, errors.New("the test model fails")
	case "exit":
		fmt.Fprintln(os.Stderr, "the test model exits")
		os.Exit(3)
	case "hang":
		time.Sleep(math.MaxInt64)
	case "print":
		fmt.Println("the test model prints to stdout")
		fmt.Fprintln(os.Stderr, "the test model prints to stderr")
	case "flood":
		fmt.Printf("%s", bytes.Repeat([]byte("the test model prints a flood\n"), 100_000))
	case "nan":
		copy(b.Tensor("bias").Gradient, []float32{float32(math.NaN())})
		return math.NaN(), nil
	case "shape":
		b.Tensor("weight").Gradient = make([]float32, 1)
	case "memory":
		for range 4 << 10 {
			f.hoard = append(f.hoard, bytes.Repeat([]byte{1}, 1<<20))
		}
		return 0, errors.New("the test model has filled 4 GB, and was not stopped")
	default:
		return 0, fmt.Errorf("the test model has no fault %q", f.kind)
	}
	return loss, nil
}

func (f *fault) isDue(b *custom.Batch) bool {
	if b.Training {
		f.trained++
	}
	if f.kind == "" || f.from > 0 && (!b.Training || f.trained < f.from) {
		return false
	}
	if f.once == "" {
		return true
	}
	file, err := os.OpenFile(f.once, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	return err == nil && file.Close() == nil
}
