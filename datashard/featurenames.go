package datashard

import (
	"context"
	"errors"

	"parley/internal/rows/batch"
)

// featureNamer tells which features have made the hashed columns of a batch's rows. Only feature extraction knows that, and
// only of its last run, so runs are parsed again on demand.
type featureNamer struct {
	loader     *Loader
	parser     *rowParser
	rows       batch.CSR
	first, end int64 // the rows that parser has parsed last
}

var errFirstRunOnly = errors.New("datashard: stop after the first run")

// FeatureOf returns the name of the feature that has given a column to a row of the batch. It is empty for terms and
// sparse rows. It is fast if rows are asked for in order.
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
