package datashard

import (
	"context"

	"parley/datashard/format/csv"
)

// cutQuoted reads f, a csv file with this header and with quotes, sequentially, and returns offsets that cut it into chunks of whole rows, or
// none for csv.Plain. If detect is set, it also infers the quoting style, and starts over if a chunk shows that it is
// not csv.Doubled.
func (h *fileHeader) cutQuoted(ctx context.Context, f *textFile, s *sizeLimits, quotes csv.Quotes, detect bool) (csv.Quotes, []int64, error) {
	if quotes == csv.Plain {
		return quotes, nil, nil
	}
	var buffer []byte
	dialect := h.Dialect
	dialect.Quotes = quotes
	cuts := []int64{f.begin}
	for lo, size := f.begin, s.chunk; lo < f.size; {
		if ctx.Err() != nil {
			return quotes, nil, context.Cause(ctx)
		}
		// Detection looks beyond the chunk, to judge the row in which that ends.
		hi, ahead := min(lo+size, f.size), min(lo+size+s.chunk/4, f.size)
		view, err := f.view(&buffer, lo, ahead)
		if err != nil {
			return quotes, nil, err
		}
		if detect {
			cut := ahead < f.size && size <= s.line // a longer row is bad wherever it ends
			if ahead == f.size {
				view = endLine(view)
			}
			found, sure := csv.DetectQuotes(view, dialect.Comma, h.Cells, cut)
			detect = !sure
			if found != csv.Doubled {
				return h.cutQuoted(ctx, f, s, found, false)
			}
		}
		n := int64(csv.CompleteLength(view[:hi-lo], dialect))
		switch {
		case hi == f.size: // the last row may lack its newline, or the end of its quotes
			n = hi - lo
		case n == 0 && size <= s.line:
			size *= 2
			continue
		case n == 0:
			n = f.size - lo // too long, which is reported when it is read
		}
		lo, size = lo+n, s.chunk
		cuts = append(cuts, lo)
	}
	return quotes, cuts, nil
}
