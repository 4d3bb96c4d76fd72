package coordinator

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/streamjob"
)

// outlierWarnings returns the warning about clipped rows, if there are some.
func (p *streamProgress) outlierWarnings() []param.Warning {
	o := p.Total.Outliers
	if o.Rows == 0 {
		return nil
	}
	advice := "correct the source, or give the valid values in data.quality.range"
	if slices.Contains(o.Columns, streamjob.Prediction) {
		advice += "; if many predictions are clipped, the model has diverged: lower optimizer.rate, or take the logarithm of skewed features"
	}
	return []param.Warning{param.Warningf("stream_outliers", "%d of %d rows of the stream were clipped, because of outliers in %s, "+
		"such as at %s: %s", o.Rows, p.Total.Rows, strings.Join(o.Columns, ", "), o.Place, advice)}
}

// withOffsets adds the rows of the current step to the error of a stream job that has diverged.
func (m *Machine) withOffsets(err error) error {
	if m.stream == nil || m.stream.step == nil || param.KindOf(err) != param.Diverged {
		return err
	}
	return fmt.Errorf("%w; the stream was at %s: exclude wrong values with data.quality.range, "+
		"or skip these rows with parley model rollback --start", err, m.stream.step.order.Entry.Offsets())
}
