package coordinator

// This file records where a stream's model came from, and lets parley model rollback edit a stream's checkpoint while
// no job runs.
//
// A stream job publishes its models as numbered versions in its output. A rollback is here the user's return to such a
// version, and not the recovery from a lost server. The job reads the history when it resumes (streamstart.go).
//
// A checkpoint's mark has the job's Progress. Its Position is where the next segment, a run of the stream's rows,
// begins in the source. If that segment is partly learned, Entry describes it, and Shards and Begun count its shards
// and rows that are learned. Otherwise Entry is nil. Total counts what the lineage has learned from, and Hash is
// chained over its segments.

import (
	"encoding/json"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/stream/segment"
	"parley/internal/stream/streamjob"
)

// streamHistory records how a lineage began. A lineage is the sequence of checkpoints and versions that continue one
// another, across jobs, since a start from scratch or a rollback. All its checkpoints store the same history.
type streamHistory struct {
	// Start is data.train.start of the first job.
	Start job.Start `json:",omitempty"`
	// Rollbacks are the rollbacks that have led to this lineage.
	Rollbacks []artifact.StreamRollback `json:",omitempty"`
	// Init is set after a rollback to a version of which only the weights are left.
	Init initialVersion `json:",omitzero"`
}

// initialVersion is a published model that a lineage is warm-started from.
type initialVersion struct {
	// Version is its number in the output, or 0 if there is none.
	Version int
	// SHA256 is the hash of its parameters.
	SHA256 string
	// Rows counts the rows that it was trained on, which the ranges' counts do not include.
	Rows int64
}

// applyHistory takes over the history of the checkpoint that the job continues.
func (s *streamRun) applyHistory(h streamHistory) {
	s.history = h
	if h.Init.Version > 0 {
		j := *s.job
		j.Model.Init = job.Location(artifact.VersionPath(j.Output, h.Init.Version))
		j.Model.InitSHA256 = h.Init.SHA256
		s.job = &j
	}
}

// historyWarnings returns the warnings about where the stream was read from.
func (s *streamRun) historyWarnings() (all []param.Warning) {
	h := s.history
	// No start is the same as "earliest".
	if start := s.job.Data.Train.Start; start != "" && start != h.Start && (start != "earliest" || h.Start != "") {
		all = append(all, param.Warningf("stream_start_ignored", "data.train.start %s has no effect, because the job "+
			"continues from its checkpoints: to skip rows, use parley model rollback --start; to begin anew, "+
			"choose another output or train with --force", start))
	}
	return all
}

// StreamCheckpoint is the coordinator's part of the checkpoint of a stream job. A rollback changes it while no job
// runs.
type StreamCheckpoint struct {
	// mark has the position, the metrics and the history.
	mark streamMark
	// head describes the first rows of the stream, and is passed on unchanged.
	head []byte
}

// DecodeStreamCheckpoint decodes checkpoint.Manifest.Extra, the field of a checkpoint's manifest that has this part.
func DecodeStreamCheckpoint(extra []byte) (*StreamCheckpoint, error) {
	var x streamjob.CheckpointExtra
	if err := json.Unmarshal(extra, &x); err != nil {
		return nil, err
	}
	mark, err := decodeMark(x.Stream)
	return &StreamCheckpoint{mark, x.Head}, err
}

// Encode returns checkpoint.Manifest.Extra for the first checkpoint of a new lineage.
func (c *StreamCheckpoint) Encode(lineage time.Time, rollbacks []artifact.StreamRollback) ([]byte, error) {
	mark := c.mark
	mark.Lineage = lineage
	mark.History.Rollbacks = slices.Clone(rollbacks)
	text, err := json.Marshal(mark)
	if err != nil {
		return nil, err
	}
	return json.Marshal(streamjob.CheckpointExtra{Stream: text, Head: c.head})
}

// Lineage returns the start time that identifies the checkpoint's lineage (see StreamState.Lineage).
func (c *StreamCheckpoint) Lineage() time.Time { return c.mark.Lineage }

// Rows returns the number of rows that the model has learned from.
func (c *StreamCheckpoint) Rows() int64 { return c.mark.History.Init.Rows + c.mark.Progress.Total.Rows }

// Position returns the end of the last segment that was begun, and how many of its rows are not learned yet.
func (c *StreamCheckpoint) Position() (end segment.Position, pending int64) {
	p := &c.mark.Progress
	if p.Entry == nil {
		return p.Position, 0
	}
	return p.Position.After(p.Entry.Segment), p.Entry.Rows - p.Begun
}

// SkipTo makes training continue at a position, without the pending rows.
func (c *StreamCheckpoint) SkipTo(position segment.Position) {
	p := &c.mark.Progress
	if p.Entry != nil {
		// The cursor, which has the segment's number, position and hash, moves on as if all of that segment were
		// learned.
		p.streamCursor = p.after(*p.Entry)
		p.Entry = nil
		p.Shards, p.Begun = 0, 0
	}
	p.Position = position
}

// WarmStart makes c the checkpoint of round 0 of a job that starts from the weights of a version, at a position. report
// is that of the version.
func (c *StreamCheckpoint) WarmStart(version int, report *artifact.Report, position segment.Position) {
	c.mark.History.Init = initialVersion{Version: version, SHA256: report.ModelSHA256, Rows: report.Rows}
	c.mark.Progress = streamProgress{streamCursor: streamCursor{Position: position, Hash: report.DataSHA256}}
}
