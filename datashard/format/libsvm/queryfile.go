package libsvm

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"

	"parley/internal/param"
	"parley/internal/parse/decimal"
)

// QueryFile is a file in which LightGBM keeps the groups of a ranking: each line has the number of consecutive rows
// that form the next group.
type QueryFile struct {
	Name    string
	Sizes   io.Reader
	FirstID int64 // the qid of the first group
}

// Insert copies libsvm text, whose lines have at most longest bytes, and gives each row the qid of its group. The
// sizes must add up to the number of rows. If the first row has a qid of its own, they are not used.
func (q QueryFile) Insert(dst io.Writer, text io.Reader, longest int) error {
	ends, invalid := q.ends()
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, longest)
	var line []byte
	rows, group, own := int64(0), 0, false
	for lines.Scan() {
		line = append(append(line[:0], lines.Bytes()...), '\n')
		at, token := decimal.SkipBlanks(line, 0), ""
		if lineEnd(line, at) < 0 { // the line is a row
			if n := bytes.IndexAny(line[at:], ": \t#\n"); line[at+n] != ':' { // it has a label
				at += n
			}
			if start, end := queryAt(line, at); rows == 0 {
				own = start < end
			}
			for rows++; group < len(ends) && ends[group] < rows; {
				group++
			}
			if !own {
				token = " qid:" + strconv.FormatInt(q.FirstID+int64(group-1), 10) + " "
			}
		}
		if _, err := fmt.Fprintf(dst, "%s%s%s", line[:at], token, line[at:]); err != nil {
			return err
		}
	}
	switch total := ends[len(ends)-1]; {
	case lines.Err() != nil:
		return fmt.Errorf("read the rows for %s: %w", q.Name, lines.Err())
	case own:
		return nil
	case invalid == nil && total != rows:
		return param.Errorf(param.Invalid, "%s: the groups have %d rows, but the data has %d: correct their sizes",
			q.Name, total, rows)
	}
	return invalid
}

// ends returns 0, followed by the number of rows up to the end of each group.
func (q QueryFile) ends() ([]int64, error) {
	ends, lines := []int64{0}, bufio.NewScanner(q.Sizes)
	for number := 1; lines.Scan(); number++ {
		text := string(bytes.Trim(lines.Bytes(), " \t\uFEFF"))
		if text == "" {
			continue
		}
		size, err := strconv.ParseFloat(text, 64) // NumPy writes 15 as 1.500000000000000000e+01
		if err != nil || size < 0 || size != float64(int32(size)) {
			return ends, param.Errorf(param.Invalid, "%s:%d: %.40q is not the size of a group: write one whole number "+
				"on each line", q.Name, number, text)
		}
		ends = append(ends, ends[len(ends)-1]+int64(size))
	}
	if err := lines.Err(); err != nil {
		return ends, fmt.Errorf("read %s: %w", q.Name, err)
	}
	return ends, nil
}
