package rowhash

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"

	"github.com/zeebo/xxh3"

	"parley/datashard/format"
	"parley/datashard/format/columnar"
	"parley/datashard/format/libsvm"
	"parley/internal/linalg/parallel"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// legacyHash is the data hash of staged data, as release 0.2.0 defined it: SHA-256 over the 128-bit XXH3 hashes of
// every 1024 rows.
type legacyHash struct {
	rows int // the rows hashed into part so far
	part *xxh3.Hasher
	sums []byte // the hashes of the completed groups of 1024 rows
}

const hashRows = 1024

func newLegacyHash() legacyHash { return legacyHash{part: xxh3.New()} }

// add adds rows; row i of text ends at ends[i].
func (h *legacyHash) add(text []byte, ends []int) {
	begin := 0
	for len(ends) > 0 {
		n := min(hashRows-h.rows, len(ends))
		_, _ = h.part.Write(text[begin:ends[n-1]]) // a hash never fails
		begin = ends[n-1]
		ends = ends[n:]
		h.rows += n
		if h.rows == hashRows {
			h.flush()
		}
	}
}

func (h *legacyHash) flush() {
	sum := h.part.Sum128().Bytes()
	h.sums = append(h.sums, sum[:]...)
	h.part.Reset()
	h.rows = 0
}

func (h *legacyHash) sum() string {
	if h.rows > 0 {
		h.flush()
	}
	sum := sha256.Sum256(h.sums)
	return hex.EncodeToString(sum[:])
}

// Legacy returns the legacy hash of the rows of Parquet files with equal columns. It reads them in parallel, since
// the row counts in the footers determine which rows are hashed together.
func Legacy(ctx context.Context, paths []string) (string, error) {
	parts := make([]hashedPart, len(paths))
	first := int64(0)
	for i, path := range paths {
		p := &parts[i]
		p.path = path
		if err := p.open(func(c *columnar.File) error { p.rows = c.Rows(); return nil }); err != nil {
			return "", err
		}
		p.shared = min(p.rows, (hashRows-first%hashRows)%hashRows)
		first += p.rows
	}
	err := parallel.Try(ctx, len(parts), func(ctx context.Context, i int) error {
		p := &parts[i]
		p.hash = newLegacyHash()
		return p.add(ctx, &p.hash, p.shared, p.rows)
	})
	if err != nil {
		return "", err
	}
	whole := newLegacyHash()
	for i := range parts {
		p := &parts[i]
		if err := p.add(ctx, &whole, 0, p.shared); err != nil {
			return "", err
		}
		if p.shared < p.rows {
			whole = legacyHash{rows: p.hash.rows, part: p.hash.part, sums: append(whole.sums, p.hash.sums...)}
		}
	}
	return whole.sum(), nil
}

// hashedPart is one of several files whose rows are hashed.
type hashedPart struct {
	path   string
	rows   int64
	shared int64      // how many of its first rows complete the previous file's last group
	hash   legacyHash // the hash of the remaining rows
}

func (p *hashedPart) open(do func(*columnar.File) error) error {
	f, err := os.Open(p.path)
	if err != nil {
		return err
	}
	defer f.Close() // read only
	info, err := f.Stat()
	if err != nil {
		return err
	}
	c, err := columnar.OpenParquet(f, info.Size(), p.path)
	if err != nil {
		return err
	}
	return errors.Join(do(c), c.Close())
}

// add hashes the rows [from, to).
func (p *hashedPart) add(ctx context.Context, h *legacyHash, from, to int64) error {
	if from == to {
		return nil
	}
	return p.open(func(c *columnar.File) error {
		next := tableLines(c)
		if c.Schema().Sparse {
			next = sparseLines(c)
		}
		var text []byte
		var ends []int
		for first := int64(0); first < to && ctx.Err() == nil; {
			rows, line, err := next()
			if err != nil {
				return err // there are as many rows as the file has said
			}
			text = text[:0]
			ends = ends[:0]
			for i := max(from-first, 0); i < min(to-first, int64(rows)); i++ {
				text = line(text, int(i))
				ends = append(ends, len(text))
			}
			h.add(text, ends)
			first += int64(rows)
		}
		return context.Cause(ctx)
	})
}

// rowBatchFunc reads the next batch. It returns the row count, and a function that appends one row as a line.
type rowBatchFunc func() (rows int, line func(dst []byte, row int) []byte, err error)

func tableLines(c *columnar.File) rowBatchFunc {
	var b table.Batch
	lines := CSVLines{Numbers: asLegacyText}
	c.KeepCodes(format.BlockRows)
	want := table.FirstColumns(len(c.Schema().Fields))
	return func() (int, func([]byte, int) []byte, error) {
		err := c.NextTable(&b, want)
		if err == nil {
			lines.Begin(&b)
		}
		return b.Rows, func(dst []byte, row int) []byte { return append(dst, lines.Line(row, 0)...) }, err
	}
}

func sparseLines(c *columnar.File) rowBatchFunc {
	var rows batch.CSR
	base, weighted := format.SparseText(c.Schema())
	return func() (int, func([]byte, int) []byte, error) {
		err := c.NextSparse(&rows)
		return rows.Rows(), func(dst []byte, row int) []byte { return libsvm.AppendWeighted(dst, &rows, row, base, weighted) }, err
	}
}
