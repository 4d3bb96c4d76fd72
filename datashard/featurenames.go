package datashard

import (
	"context"
	"errors"

	"parley/internal/rows/batch"
)

// featureNamer finds out which feature produced a hashed column of a row. Only the feature extractor knows that, and
// only for the rows that it processed last, so the rows are parsed again on demand.
type featureNamer struct {
	loader     *Loader
	parser     *rowParser
	rows       batch.CSR
	first, end int64 // the rows that parser has parsed last
}

var errFirstRunOnly = errors.New("datashard: stop after the first run")

// FeatureOf returns the name of the feature that produced a model column in a row of the batch. The name is empty for
// text terms and for sparse input. Calls are fast if the rows are asked for in order.
func (b *Batch) FeatureOf(ctx context.Context, row int, column uint32) (string, error) {
	n := &b.namer
	at := b.Features.FirstRow + int64(row)
	if n.parser == nil {
		n.parser = n.loader.readers.Get().(*rowParser)
	}
	if n.parser.schema.format.sparse {
		return "", nil
	}
	if at < n.first || at >= n.end {
		n.end = 0
		err := n.loader.locator.runs(ctx, at, int64(b.Features.Rows()-row), &n.parser.buffer, func(run rowRun) error {
			n.rows.Reset()
			if err := n.parser.appendModelRows(&n.rows, run, nil); err != nil {
				return err
			}
			n.first, n.end = run.first, run.first+run.rows
			return errFirstRunOnly
		})
		if err != errFirstRunOnly {
			return "", err
		}
	}
	return n.parser.applier.FeatureOf(int(at-n.first), column), nil
}
