package agent

import (
	"context"
	"slices"
	"sort"

	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/param"
)

// writeTensors writes the parameters of a user's own model. The file has its tensors by name, and the servers by section,
// so each tensor is read separately. Only a few ranges are in memory at a time, however large the tables are.
func (g *parameterWriter) writeTensors(ctx context.Context, to *artifact.Writer) error {
	layout := g.job.Model.Layout(0, 0, nil)
	reader := rangeCache{writer: g, held: map[int]heldRange{}}
	for _, t := range layout.Stored() {
		penalized := !t.Untrained && (len(t.Shape) > 1 || g.job.Model.PenalizeBias)
		err := reader.each(ctx, &t, func(values []float32) error {
			if penalized && g.penalized() {
				g.norm.Add(values)
			}
			g.progress.add(len(values), int(layout.Keys()))
			return to.Float32(values)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// rangeCache reads whole ranges, and keeps the last one of each kind. Within a section the tensors are mostly in the
// order of their names, so few ranges are read twice.
type rangeCache struct {
	writer *parameterWriter
	held   map[int]heldRange // by the width of the range, or 0 for a dense one
}

type heldRange struct {
	id     int
	values []float32
}

// each calls use with the values of a tensor, in parts.
func (c *rangeCache) each(ctx context.Context, t *kind.Tensor, use func([]float32) error) error {
	ranges := c.writer.described.Ranges
	keys := param.Span{Lo: param.Key(t.First), Hi: param.Key(t.First + t.Elements())}
	for keys.Lo < keys.Hi {
		id := sort.Search(len(ranges), func(i int) bool { return ranges[i].Hi > keys.Lo })
		if id == len(ranges) {
			return c.writer.sizeMismatch(int(keys.Lo))
		}
		values, err := c.read(ctx, id)
		if err != nil {
			return err
		}
		r := ranges[id]
		if err := use(values[keys.Lo-r.Lo : min(keys.Hi, r.Hi)-r.Lo]); err != nil {
			return err
		}
		keys.Lo = r.Hi
	}
	return nil
}

func (c *rangeCache) read(ctx context.Context, id int) ([]float32, error) {
	r := c.writer.described.Ranges[id]
	slot := r.Width
	if r.Dense {
		slot = 0
	}
	held, ok := c.held[slot]
	if ok && held.id == id {
		return held.values, nil
	}
	values := slices.Grow(held.values[:0], r.Len())
	delete(c.held, slot)
	err := c.writer.client.Range(ctx, param.RangeID(id), func(piece []float32) error {
		values = append(values, piece...)
		return nil
	})
	if err == nil && len(values) != r.Len() {
		err = param.Errorf(param.Invalid, "range %d of the model has %d parameters, not %d", id, len(values), r.Len())
	}
	if err == nil {
		c.held[slot] = heldRange{id, values}
	}
	return values, err
}
