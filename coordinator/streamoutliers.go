package coordinator

import (
	"fmt"
	"strings"

	"parley/internal/param"
)

// outlierWarnings returns the warning about clipped rows, if there are some.
func (p *streamProgress) outlierWarnings() []param.Warning {
	o := p.Total.Outliers
	if o.Rows == 0 {
		return nil
	}
	return []param.Warning{param.Warningf("stream_outliers", "%d of %d rows of the stream were clipped, because of outliers in %s, "+
		"such as at %s: correct the source, or give the valid values in data.quality.range",
		o.Rows, p.Total.Rows, strings.Join(o.Columns, ", "), o.Place)}
}

// withOffsets adds the rows of the current step to the error of a stream job that has diverged.
func (m *Machine) withOffsets(err error) error {
	if m.stream == nil || m.stream.step == nil || param.KindOf(err) != param.Diverged {
		return err
	}
	return fmt.Errorf("%w; the stream was at %s: exclude wrong values with data.quality.range, "+
		"or skip these rows with parley model rollback --start", err, m.stream.step.order.Entry.Offsets())
}
