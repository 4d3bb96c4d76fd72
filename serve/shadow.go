package serve

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"time"

	"parley/internal/linalg"
	"parley/internal/rows/batch"
	"parley/predict"
)

// shadowQueue holds a few milliseconds of calls at full load. A shadow that falls further behind skips calls.
const shadowQueue = 1024

// recordedPredictions records the predictions of a model: one class per row, or the same number of values per row.
type recordedPredictions struct {
	classes []string
	numbers []float64
}

func (s *recordedPredictions) add(scores *predict.Scores) {
	for row := range scores.Classes {
		s.classes = append(s.classes, scores.Class(row))
	}
	// A list of recommendations is compared like a class, by a hash of its items.
	for _, list := range scores.Items {
		hash := fnv.New64a()
		for _, r := range list {
			fmt.Fprintf(hash, "%q", r.Item)
		}
		s.classes = append(s.classes, string(hash.Sum(nil)))
	}
	if len(scores.Classes) == 0 {
		for row := range scores.Numbers {
			s.numbers = append(s.numbers, scores.Number(row))
		}
	}
	for row := 0; scores.Named != nil && row < scores.Rows; row++ {
		for k := range scores.Named {
			s.numbers = linalg.AppendDoubles(s.numbers, scores.Values(k, row))
		}
	}
	for _, x := range scores.Vectors {
		s.numbers = append(s.numbers, float64(float32(x)))
	}
}

func (s *recordedPredictions) bytes() int { return 16*cap(s.classes) + 8*cap(s.numbers) }

// shadow queues a completed call for its model's shadow, and reports whether it was queued. A shadow never delays
// a request or causes it to be rejected.
func (s *Server) shadow(c *call) bool {
	if c.model.shadow == nil || c.retrieves() { // the vectors of two models cannot be compared
		return false
	}
	c.version, c.sink.Model, c.sink.Rows = nil, nil, nil // a call that waits must not keep an old version in memory
	c.where = nil
	if s.memory.used.Load() < reservedBytes {
		select {
		case s.shadows <- c:
			return true
		default:
		}
	}
	c.model.metrics.shadow.skipped.Add(float64(c.rows))
	return false
}

// runShadows runs the shadows until ctx ends.
func (s *Server) runShadows(ctx context.Context) {
	var warned time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case c := <-s.shadows:
			c.ctx, c.version, c.deadline = ctx, c.model.shadow.hold(), time.Now().Add(s.config.Limits.Time)
			if err := c.run((*call).compareWithLive, false); err != nil && ctx.Err() == nil {
				c.model.metrics.shadow.failed.Inc()
				if time.Since(warned) > time.Minute {
					warned = time.Now()
					s.config.Logger.Warn("the shadow model failed on a request that the live model served", "model", c.model.name, "error", err)
				}
			}
			c.version.release()
			c.release()
		}
	}
}

// compareWithLive records the differences between the shadow's predictions for a batch and those that the client received.
func (c *call) compareWithLive(features *batch.CSR) error {
	var own recordedPredictions
	own.add(&c.scores)
	m, width := &c.model.metrics.shadow, len(own.numbers)/c.scores.Rows
	for row := range c.scores.Rows {
		at, difference := int(features.FirstRow)+row, 0.0
		if at >= len(c.recorded.classes)+len(c.recorded.numbers)/max(1, width) {
			return errMoreRows
		}
		if own.classes != nil && own.classes[row] != c.recorded.classes[at] {
			difference = 1
		}
		for k := range width {
			difference = max(difference, math.Abs(own.numbers[row*width+k]-c.recorded.numbers[at*width+k]))
		}
		m.difference.Observe(difference)
	}
	return nil
}

// errMoreRows occurs if a shadow with other input fields mistakes the header of a csv for a row.
var errMoreRows = errors.New("it parsed more rows than the live model")
