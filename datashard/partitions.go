package datashard

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"

	"parley/datashard/columnuse"
	"parley/datashard/connector/lake/laketable"
	"parley/datashard/connector/objectstore"
	"parley/datashard/location"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/condition"
	"parley/internal/plan"
	"parley/internal/storage/partition"
)

// This file has the part of List that deals with partitions: directories named key=value, such as dt=2026-03-14. Their
// keys become columns, and Source.Where and Source.LastPartitions select among them. internal/storage/partition has the
// rules. Here they are applied to the listed files, and the result is described for the manifest.
//
// The window is the range of values of the outermost key that are read. Source.LastPartitions (last_partitions) keeps
// only so many of its greatest values. A pin identifies the chosen files, so that a job can choose them again after
// newer ones have arrived. A file has three lists of keys: Keys are those that become columns, Partition has those by
// which it was selected, and Whole has all that are in its absolute path.

// partitionSet describes the partitions that a listing has. The zero value is for data without any.
type partitionSet struct {
	window   *plan.Window    // the first and the last partition that are read, and their number
	pin      string          // identifies the chosen files, so that Source.Pin can choose them again
	warnings []param.Warning // about partitions that are missing within the window
}

// Window returns the range of the partitions that are read, or nil if the data is not partitioned.
func (l *Listing) Window() *plan.Window { return l.partitions.window }

// describePartitions describes a choice of partitions, and the gaps between them.
func describePartitions(path string, c partition.Choice, gaps []partition.Path) partitionSet {
	if len(c.Values) == 0 {
		return partitionSet{}
	}
	window := &plan.Window{Key: c.Key, First: c.Values[0], Last: c.Values[len(c.Values)-1], Partitions: len(c.Values)}
	set := partitionSet{window: window}
	if len(gaps) > 0 {
		set.warnings = append(set.warnings, param.Warningf("missing_partitions", "%s: the partitions %s have gaps, "+
			"since there is no data for %s: check the job that writes them, or exclude these with where",
			path, window, partition.Abbreviate(buffer.Map(gaps, partition.Path.String))))
	}
	return set
}

// findFiles sets the files of the listing to those of the selected partitions. If the path is a Delta or Iceberg table, it
// returns that instead. After an error the caller closes the files.
func (l *Listing) findFiles(ctx context.Context) (*laketable.Root, error) {
	s := l.source
	selector := s.Partitions()
	var empty []string
	known := map[string]bool{}
	for {
		found, err := location.Find(ctx, l.source.Path.Full(), selector, l.access)
		l.files = found.Files
		l.skipped = found.Skipped
		if err != nil || found.Table != nil {
			return found.Table, err
		}
		// A job that has pinned its files has checked them already, and a user who names one file wants that file.
		if err := l.choosePartitions(selector); err != nil || s.Pin != "" || l.files[0].Path == s.Path.String() {
			return nil, err
		}
		if err := location.CheckCommitted(l.files, s.LastPartitions > 0); err != nil || s.LastPartitions == 0 {
			return nil, err
		}
		more, err := l.emptyPartitions(ctx, known)
		if err != nil {
			return nil, err
		}
		if len(more) == 0 {
			break
		}
		empty = append(empty, more...)
		selector = selector.Without(more)
		location.Close(l.files)
	}
	if len(empty) > 0 {
		l.warnOfEmptyPartitions(l.Window().Key, empty)
	}
	return nil, nil
}

// hashPartitions returns the PartitionsSHA256 of a manifest that has its files and columns. Like the hash of the rows, it
// does not depend on how the rows of a partition are cut into files.
func (l *Listing) hashPartitions(m *plan.Manifest) string {
	type run struct {
		values string
		rows   int64
	}
	var runs []run
	for i, f := range l.files {
		p := partition.Path{Keys: slices.Clone(f.Keys), Values: slices.Clone(f.Values)}
		for _, key := range l.outerKeys {
			if value, found := f.Whole.Value(key); found && slices.Contains(m.Names, key) {
				p.Keys = append(p.Keys, key)
				p.Values = append(p.Values, value)
			}
		}
		if len(p.Keys) == 0 || m.Files[i].Rows == 0 {
			continue
		}
		values := fmt.Sprintf("%q %q", p.Keys, p.Values)
		if len(runs) == 0 || runs[len(runs)-1].values != values {
			runs = append(runs, run{values: values})
		}
		runs[len(runs)-1].rows += m.Files[i].Rows
	}
	if len(runs) == 0 {
		return ""
	}
	hash := sha256.New()
	for _, r := range runs {
		fmt.Fprintln(hash, r.values, r.rows)
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// choosePartitions drops the files that are not selected, which the listing of directories may have left.
func (l *Listing) choosePartitions(selector *partition.Selector) error {
	files := make([]partition.File, len(l.files))
	for i := range l.files {
		f := &l.files[i]
		f.Partition = location.PartitionOf(f, l.source.Path.String())
		files[i] = partition.File{Name: f.Path, Path: f.Partition}
		// If the files have different keys, they cannot be ordered by partition. last_partitions then fails, and
		// otherwise all files stay, as data without partitions.
		if err := location.CheckSameKeys(f.Path, f.Partition.Keys, files[0].Name, files[0].Path.Keys); err != nil {
			if l.source.LastPartitions > 0 {
				return err
			}
			return nil // these directories of a glob are not columns, so they need not be alike
		}
	}
	// The choice marks the files to keep, and Chosen divides any list that has an element for each file by these marks.
	c, err := selector.Choose(l.source.Path.String(), files)
	if err != nil {
		return err
	}
	var dropped []location.File
	l.files, dropped = laketable.Chosen(c, l.files)
	location.Close(dropped)
	files, _ = laketable.Chosen(c, files)
	// The gaps are the months, days or hours that are missing between the first and the last chosen partition.
	l.partitions = describePartitions(l.source.Path.String(), c, selector.Gaps(laketable.PathsOf(files)))
	l.partitions.pin = partition.PinOf(files)
	return nil
}

// partitionsMatch reports whether all rows match the condition because of their partitions, so that none has to be
// tested.
func (l *Listing) partitionsMatch() bool {
	selector := l.source.Partitions()
	// That is so if the condition names only partition keys, and their values in each file's path make it true.
	// l.where.Names are the columns that the condition names. Outlook says whether it holds for all rows of a
	// partition, for some or for none.
	return !slices.ContainsFunc(l.files, func(f location.File) bool {
		return len(columnuse.Without(l.where.Names, f.Partition.Keys)) > 0 ||
			selector.Outlook(f.Partition) != condition.AllRows
	})
}

// findOuterKeys finds the key=value directories above the dataset's own partitions, such as dt in the path
// lake/dt=2026-03-14. They stand in for columns that are needed, and that the files lack: see
// columnuse.Policy.NeededOuterKeys.
func (l *Listing) findOuterKeys() {
	workingDir, _ := filepath.Abs(".") // if it is unknown, only the path itself counts
	for i := range l.files {
		f := &l.files[i]
		name := f.Path
		if !objectstore.IsURL(name) && !filepath.IsAbs(name) {
			name = filepath.Join(workingDir, name)
		}
		f.Whole = partition.PathOf(name)
		if i == 0 {
			l.outerKeys = slices.Compact(slices.Sorted(slices.Values(columnuse.Without(f.Whole.Keys, f.Keys))))
			// Keys that Source.Select leaves out do not count.
			l.outerKeys = slices.DeleteFunc(l.outerKeys, func(key string) bool { return !l.policy.Selects(key) })
		}
		// Only the keys that all files have count.
		l.outerKeys = slices.DeleteFunc(l.outerKeys, func(k string) bool { return !slices.Contains(f.Whole.Keys, k) })
	}
}
