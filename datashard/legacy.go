package datashard

import (
	"context"
	"errors"
	"hash/crc32"
	"io"
	"path/filepath"
	"slices"

	"parley/datashard/format/csv"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// This file serves jobs that were submitted to release 0.2.0 or earlier (Source.Legacy). They resume
// from their checkpoints, and run on clusters with nodes of that release, so their manifests must stay
// as they were: typed rows are csv text, the data hash is that of legacyhash.go, and each shard lists
// the pieces of text that hold its rows. Every trainer decodes all files.

// toLegacy replaces the splits of a manifest by pieces, and its hash by that of earlier releases.
func (s *ScanResult) toLegacy(ctx context.Context) error {
	m := s.Manifest
	hash := newLegacyHash()
	var buffer []byte
	var chunk *scanChunk
	for i := range m.Shards {
		shard := &m.Shards[i]
		err := s.locator.runs(ctx, shard.FirstRow, shard.Rows, &buffer, func(run rowRun) error {
			if run.first == s.locator.first[run.index] { // a split is a file
				chunk = s.locator.store.newScanChunk(s.locator.store.decoded(m.Splits[run.index].SplitID))
			}
			chunk.lines.text = run.text
			chunk.findRows()
			chunk.canonicalize()
			hash.add(chunk.canonical, chunk.ends)
			addPiece(shard, run, m.Files[run.index].Bytes)
			return nil
		})
		if err != nil {
			return err
		}
	}
	for i := range m.Files {
		m.Files[i].Stored, m.Files[i].Header = 0, 0
	}
	m.SHA256, m.Splits, m.Headers = hash.sum(), nil, nil
	return nil
}

// addPiece adds a run to the pieces of its shard. A newline that the file lacks is no part of them.
func addPiece(s *plan.Shard, run rowRun, fileBytes int64) {
	if n := len(s.Pieces); n == 0 || s.Pieces[n-1].File != run.index {
		s.Pieces = append(s.Pieces, plan.ShardPiece{File: run.index, Offset: run.offset, Line: run.line})
	}
	p := &s.Pieces[len(s.Pieces)-1]
	text := run.text[:min(int64(len(run.text)), fileBytes-run.offset)]
	p.Bytes += int64(len(text))
	p.Rows += run.rows
	p.CRC32C = crc32.Update(p.CRC32C, castagnoli, text)
}

// locatePieces fills the locator of a manifest with pieces. Each file is a split, and each piece a segment.
func (sc *Scanner) locatePieces(l *rowLocator, m *plan.Manifest) error {
	for i, listed := range sc.listed {
		opened, want := sc.splits.state(listed.SplitID).opened, m.Files[i]
		if want.Bytes != opened.data.size || filepath.Base(want.Path) != filepath.Base(opened.data.path) {
			return otherFile(opened.data.path, opened.data.size, want.Path, want.Bytes)
		}
		l.indexed = append(l.indexed, &decodedSplit{openSplit: opened, scan: splitScan{Quotes: csv.Quotes(want.Quotes)}})
	}
	for i, s := range m.Shards {
		rows := int64(0)
		for _, p := range s.Pieces {
			if p.File < 0 || p.File >= len(l.indexed) || p.Offset < 0 || p.Bytes < 0 || p.Rows < 1 || p.Offset > m.Files[p.File].Bytes-p.Bytes {
				return param.Errorf(param.Invalid, "%s: the manifest's data shard %d is outside the files", sc.source.Path, i)
			}
			if !l.indexed[p.File].addSegment(p) {
				return sc.source.malformedShard(i)
			}
			rows += p.Rows
		}
		if rows != s.Rows {
			return sc.source.malformedShard(i)
		}
	}
	for i, s := range l.indexed {
		l.add(plan.Split{SplitID: sc.listed[i].SplitID, Rows: s.scan.Rows})
	}
	return nil
}

// addSegment appends a piece to the marks, and reports whether it continues the one before.
func (s *decodedSplit) addSegment(p plan.ShardPiece) bool {
	if n := len(s.marks); p.Rows > p.Bytes || n > 0 && s.marks[n-1].offset != p.Offset {
		return false
	}
	s.marks = append(s.marks[:max(0, len(s.marks)-1)],
		rowMark{row: s.scan.Rows, offset: p.Offset, line: p.Line - s.header.Lines, crc: p.CRC32C},
		rowMark{row: s.scan.Rows + p.Rows, offset: p.Offset + p.Bytes})
	s.scan.Rows += p.Rows
	return true
}

// writeCSV writes the columns want of all rows as csv text with a header. The other names get empty cells.
func writeCSV(ctx context.Context, c columnSource, names []string, want []int, to io.Writer) error {
	var b table.Batch
	lines := csvLines{numbers: asLegacyText}
	c.KeepCodes(blockRows)
	for next := [][]byte{csv.Header(names, ',')}; ctx.Err() == nil; next = lines.of(&b, len(names)-len(want)) {
		for _, line := range next {
			if _, err := to.Write(line); err != nil {
				return err
			}
		}
		if err := c.NextTable(&b, want); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// withoutEmpty drops empty files from a manifest, if that leaves the given number of files. Earlier releases listed
// files such as _SUCCESS.
func withoutEmpty(m *plan.Manifest, files int) *plan.Manifest {
	if len(m.Files) <= files {
		return m
	}
	renumbered := *m
	renumbered.Files = nil
	place := make([]int, len(m.Files))
	for i, f := range m.Files {
		place[i] = len(renumbered.Files)
		if f.Bytes > 0 {
			renumbered.Files = append(renumbered.Files, f)
		}
	}
	if len(renumbered.Files) != files {
		return m
	}
	renumbered.Shards = slices.Clone(m.Shards)
	for i := range renumbered.Shards {
		s := &renumbered.Shards[i]
		s.Pieces = slices.Clone(s.Pieces)
		for k := range s.Pieces {
			if at := s.Pieces[k].File; at >= 0 && at < len(place) {
				s.Pieces[k].File = place[at]
			}
		}
	}
	renumbered.Labels = slices.Clone(m.Labels)
	for i := range renumbered.Labels {
		if at := renumbered.Labels[i].File; at >= 0 && at < len(place) {
			renumbered.Labels[i].File = place[at]
		}
	}
	return &renumbered
}
