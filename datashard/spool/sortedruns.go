package spool

import "io"

// NewSortedRuns returns an empty store for the runs of an external sort. The caller closes it.
func (p *Spooler) NewSortedRuns() *SortedRuns { return &SortedRuns{tempDir: p.tempDir} }

// SortedRuns keeps the runs of an external sort. They do not share the spooler's file, which would keep their space
// until the job ends.
type SortedRuns struct {
	tempDir string
	text    *spilledText // nil before the first run
}

// Add stores a run, and returns a reader of it.
func (s *SortedRuns) Add(run []byte) (stored io.Reader, err error) {
	if s.text == nil {
		s.text, err = new(spillFile).add(s.tempDir)
		if err != nil {
			return nil, err
		}
	}
	stored = io.NewSectionReader(s.text, s.text.size, int64(len(run)))
	_, err = s.text.Write(run)
	return stored, err
}

// Close frees all runs.
func (s *SortedRuns) Close() {
	if s.text != nil {
		_ = s.text.Close() // unlinked already: nothing to save
	}
}
