package job

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/storage/partition"
)

// Detector detects the format of the selected partitions at a URL whose name does not show it.
type Detector func(url string, selected *partition.Selector) (format string, err error)

// Partitions returns the selector of the partitions that a dataset of the job reads.
func (d *Data) Partitions(s *Source) *partition.Selector {
	read := map[string]cell.Reading{}
	for name, reading := range d.Read {
		read[name] = cell.Reading(reading)
	}
	rules := partition.Rules{Where: s.Where, Last: s.LastPartitions, Pin: s.Pin, Missing: d.Missing, Read: read}
	return partition.NewSelector(rules)
}

// partitionsOf returns the partitions from which the format of a dataset is detected. A stream may be waiting for those
// that it selects, so any will do.
func partitionsOf(j *Job, s *Source) *partition.Selector {
	if j.IsStream() && s == &j.Data.Train {
		return nil
	}
	return j.Data.Partitions(s)
}

// formatOf is FormatAt for a dataset of the job file.
func (d *decoder) formatOf(j *Job, s *Source) string {
	if s.Catalog != "" {
		return "parquet"
	}
	return FormatAt(d.resolve(s.Path.Full()), partitionsOf(j, s))
}

// holdsDocuments is HoldsDocumentsWith for a dataset of the job file.
func (d *decoder) holdsDocuments(j *Job, s *Source, column string) bool {
	return HoldsDocumentsWith(d.resolve(s.Path.Full()), partitionsOf(j, s), column)
}

// guess is GuessAt for a dataset of the job file. For a URL it falls back on the detector that Load was given. If the
// training data cannot be looked at, it notes why.
func (d *decoder) guess(j *Job, s *Source) (format string) {
	if s.Catalog != "" {
		return "parquet"
	}
	path, selected := d.resolve(s.Path.Full()), partitionsOf(j, s)
	if format = GuessAt(path, selected); format != "" || path == "" {
		return format
	}
	var err error
	if !scheme.MatchString(path) {
		err = checkHasFiles(path, selected)
	} else if len(d.detect) > 0 && d.detect[0] != nil {
		format, err = d.detect[0](path, selected)
	}
	if s == &j.Data.Train && !j.IsStream() {
		d.unseen = err
	}
	return format
}

// checkHasFiles says why a local path has no data files.
func checkHasFiles(path string, selected *partition.Selector) error {
	files, err := filesAt(path, selected)
	switch {
	case param.KindOf(err) == param.Invalid || err == nil && len(files) > 0:
		return err
	case errors.Is(err, fs.ErrNotExist):
		return param.Errorf(param.Invalid, "%s: no such file or directory: correct the path", path)
	case err != nil:
		return param.Errorf(param.Invalid, "%s: %w", path, param.WithoutPath(err))
	case strings.ContainsAny(path, "*?["):
		return param.Errorf(param.Invalid, "%s: no file matches: correct the pattern", path)
	}
	return param.Errorf(param.Invalid, "%s: the directory holds no data files: add some, or correct the path", path)
}

// blameUnseenData replaces the faults that only follow from the assumed format, libsvm, by the reason why the format is
// unknown. asTable is the checker of the same job with the format csv. Without such faults the job stands, since the
// nodes of a cluster may see data that this machine does not.
func (c *checker) blameUnseenData(asTable *checker) {
	before := len(c.faults)
	c.faults = slices.DeleteFunc(c.faults, func(f positionedFault) bool {
		return !slices.ContainsFunc(asTable.faults, func(other positionedFault) bool { return other.fault == f.fault })
	})
	if len(c.faults) == before {
		return
	}
	at, found := c.at["data.train.path"]
	if !found {
		at = c.at["data.train"]
	}
	c.add(at, "data.train.path", "%v (if only a cluster sees this data, set data.train.format)", c.unseen)
}
