// Package idx converts MNIST's idx files, which are numeric arrays (docs/formats/idx.md), to libsvm
// text, in which a row is an image and a column is a pixel. datashard calls Convert with open
// files, and keeps the text. Rows are streamed, so memory does not depend on their length. Calls
// are independent of each other.
package idx

import (
	"fmt"
	"io"
	"strconv"

	"parley/internal/param"
)

// maxColumns limits the elements of a row, since the ids of libsvm text must be below 2^28.
const maxColumns = 1<<28 - 1

// flushBytes is how much text is collected before it is written.
const flushBytes = 1 << 16

// Convert reads images, an idx file of two to four dimensions, and writes a line of libsvm text to dst for each entry
// of the first dimension. A line has the label, and id:value for each nonzero element, with ids from 1 in file order
// and unscaled values. It returns the number of columns, which the text does not show if the last ones are always 0.
//
// labels is a one-dimensional idx file with a label for each row; if it is nil, all labels are 0. number, if not nil,
// appends the number that stands for a label, or returns why there is none.
//
// imagesName and labelsName name the files in errors. Malformed input gives param.Invalid with the position, and I/O
// errors are wrapped. After an error, dst has some of the rows.
func Convert(dst io.Writer, images io.Reader, imagesName string, labels io.Reader, labelsName string, number func(dst, label []byte) ([]byte, string)) (columns int64, err error) {
	c := &converter{dst: dst, number: number}
	if c.images, err = open(images, imagesName); err != nil {
		return 0, err
	}
	if c.columns, err = c.images.columns(); err != nil {
		return 0, err
	}
	rows := c.images.sizes[0]
	if labels != nil {
		if c.labels, err = c.openLabels(labels, labelsName); err != nil {
			return 0, err
		}
	}
	for row := int64(1); row <= rows; row++ {
		if err := c.row(row); err != nil {
			return 0, err
		}
	}
	if err := c.images.end(); err != nil {
		return 0, err
	}
	if c.labels != nil {
		if err := c.labels.end(); err != nil {
			return 0, err
		}
	}
	return c.columns, c.flush()
}

// converter holds the state of one call of Convert.
type converter struct {
	dst            io.Writer
	out            []byte                                   // output that has not been written to dst yet
	images, labels *fileReader                              // labels may be nil
	number         func(dst, label []byte) ([]byte, string) // may be nil
	columns        int64
	ids            []shortText // " id:" for each id up to those seen, if images are bytes
}

func (c *converter) openLabels(labels io.Reader, name string) (*fileReader, error) {
	f, err := open(labels, name)
	if err != nil {
		return nil, err
	}
	if n := len(f.sizes); n != 1 {
		return nil, param.Errorf(param.Invalid, "%s: has %d dimensions, but labels have one: give the label file", name, n)
	}
	if rows := c.images.sizes[0]; f.sizes[0] != rows {
		return nil, param.Errorf(param.Invalid, "%s: has %d labels, but %s has %d rows: give the matching labels", name, f.sizes[0], c.images.name, rows)
	}
	return f, nil
}

// row writes a row, numbered from 1.
func (c *converter) row(row int64) error {
	if err := c.label(row); err != nil {
		return err
	}
	for id := int64(1); id <= c.columns; {
		elements, err := c.images.read(c.columns-id+1, row)
		if err != nil {
			return err
		}
		if c.images.kind.code == unsigned8 && c.columns <= maxTabledID {
			c.appendBytes(elements, id)
		} else if err := c.appendElements(elements, row, id); err != nil {
			return err
		}
		id += int64(len(elements) / c.images.kind.size)
		if len(c.out) >= flushBytes {
			if err := c.flush(); err != nil {
				return err
			}
		}
	}
	c.out = append(c.out, '\n')
	return nil
}

// appendElements appends id:value for each nonzero among consecutive elements of a row. id belongs to the first
// element.
func (c *converter) appendElements(elements []byte, row, id int64) (err error) {
	kind := c.images.kind
	for ; len(elements) > 0 && err == nil; elements, id = elements[kind.size:], id+1 {
		if x := kind.value(elements); x != 0 {
			c.out = strconv.AppendInt(append(c.out, ' '), id, 10)
			c.out, err = c.images.appendValue(append(c.out, ':'), x, row, id)
		}
	}
	return err
}

// label appends the label of a row.
func (c *converter) label(row int64) error {
	if c.labels == nil {
		c.out = append(c.out, '0')
		return nil
	}
	element, err := c.labels.read(1, row)
	if err != nil {
		return err
	}
	begin := len(c.out)
	c.out, err = c.labels.appendValue(c.out, c.labels.kind.value(element), row, 1)
	if err != nil || c.number == nil {
		return err
	}
	label, reason := c.number(nil, c.out[begin:])
	if reason != "" {
		return param.Errorf(param.Invalid, "%s: row %d: %s", c.labels.name, row, reason)
	}
	c.out = append(c.out[:begin], label...)
	return nil
}

func (c *converter) flush() error {
	_, err := c.dst.Write(c.out)
	c.out = c.out[:0]
	if err != nil {
		return fmt.Errorf("write the rows of %s: %w", c.images.name, err)
	}
	return nil
}
