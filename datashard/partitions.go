package datashard

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"parley/datashard/connector/lake"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/condition"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// Partitions returns the selector of the partitions that the source reads.
func (s *Source) Partitions() *partition.Selector {
	read := map[string]cell.Reading{}
	for name, reading := range s.GivenRead {
		read[name] = cell.Reading(reading)
	}
	maps.Copy(read, s.Spec.Read)
	rules := partition.Rules{Where: s.Where, Last: s.LastPartitions, Pin: s.Pin, Missing: s.Spec.Missing, Read: read}
	return partition.NewSelector(rules)
}

// partitionSet describes the partitions that a listing has. The zero value is for data without any.
type partitionSet struct {
	window   *plan.Window
	pin      string          // as in plan.Manifest
	warnings []param.Warning // of gaps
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

// warnOfEmptyPartitions warns of the partitions that take a place among last_partitions, although their files have no
// rows. An empty export leaves such a file, with only a header or a schema. The listing cannot tell, since it opens none.
func (l *Listing) warnOfEmptyPartitions(m *plan.Manifest) []param.Warning {
	window := l.Window()
	if l.source.LastPartitions == 0 || window == nil || m.Filtered > 0 { // the condition may have left out their rows
		return nil
	}
	rows := map[string]int64{}
	for i, f := range l.files {
		if value, ok := f.partition.Value(window.Key); ok {
			rows[window.Key+"="+value] += m.Files[i].Rows
		}
	}
	empty := slices.DeleteFunc(slices.Sorted(maps.Keys(rows)), func(name string) bool { return rows[name] > 0 })
	if len(empty) == 0 {
		return nil
	}
	return []param.Warning{param.Warningf("missing_partitions", "%s: the files of %s have no rows, but count among the "+
		"partitions %s: check the job that writes them, or exclude these with where",
		l.source.Path, partition.Abbreviate(empty), window)}
}

func pathsOf(files []partition.File) []partition.Path {
	return buffer.Map(files, func(f partition.File) partition.Path { return f.Path })
}

// chosen returns the elements that a choice keeps, and the others.
func chosen[T any](c partition.Choice, all []T) (kept, dropped []T) {
	for i, x := range all {
		if c.Keep[i] {
			kept = append(kept, x)
		} else {
			dropped = append(dropped, x)
		}
	}
	return kept, dropped
}

// choosePartitions drops the files that are not selected, which the listing of directories may have left.
func (l *Listing) choosePartitions(selector *partition.Selector) error {
	files := make([]partition.File, len(l.files))
	for i := range l.files {
		f := &l.files[i]
		f.partition = partitionOf(f, l.source.Path)
		files[i] = partition.File{Name: f.path, Path: f.partition}
		if err := checkSameKeys(f.path, f.partition.Keys, files[0].Name, files[0].Path.Keys); err != nil {
			if l.source.LastPartitions > 0 {
				return err
			}
			return nil // these directories of a glob are not columns, so they need not be alike
		}
	}
	c, err := selector.Choose(l.source.Path, files)
	if err != nil {
		return err
	}
	var dropped []fileLocation
	l.files, dropped = chosen(c, l.files)
	closeLocations(dropped)
	files, _ = chosen(c, files)
	l.partitions = describePartitions(l.source.Path, c, selector.Gaps(pathsOf(files)))
	l.partitions.pin = partition.PinOf(files)
	return nil
}

// partitionOf returns the key=value directories of a file below the path of its dataset, or below the fixed part of a
// glob. Those are its keys, except with some globs, which keep the columns that they have always had.
func partitionOf(f *fileLocation, dataset string) partition.Path {
	if !isURL(dataset) {
		dataset = filepath.ToSlash(filepath.Clean(dataset))
	}
	name := filepath.ToSlash(f.path)
	for _, root := range []string{strings.TrimSuffix(dataset, "/") + "/", partition.GlobRoot(dataset)} {
		if below, ok := strings.CutPrefix(name, root); ok {
			return partition.PathOf(below)
		}
	}
	return partition.Path{Keys: f.keys, Values: f.values}
}

// partitionsMatch reports whether all rows match the condition because of their partitions, so that none has to be
// tested.
func (l *Listing) partitionsMatch() bool {
	selector := l.source.Partitions()
	return !slices.ContainsFunc(l.files, func(f fileLocation) bool {
		return len(without(l.where.Names, f.partition.Keys)) > 0 || selector.Outlook(f.partition) != condition.AllRows
	})
}

// findOuterKeys finds the key=value directories above the dataset's own partitions, such as dt in the path
// lake/dt=2026-03-14. They stand in for columns that are needed, and that the files lack: see Schema.neededOuterKeys.
func (l *Listing) findOuterKeys() {
	workingDir, _ := filepath.Abs(".") // if it is unknown, only the path itself counts
	for i := range l.files {
		f := &l.files[i]
		name := f.path
		if !isURL(name) && !filepath.IsAbs(name) {
			name = filepath.Join(workingDir, name)
		}
		f.whole = partition.PathOf(name)
		if i == 0 {
			l.outerKeys = slices.Compact(slices.Sorted(slices.Values(without(f.whole.Keys, f.keys))))
			l.outerKeys = slices.DeleteFunc(l.outerKeys, func(key string) bool { return !l.policy.selects(key) })
		}
		l.outerKeys = slices.DeleteFunc(l.outerKeys, func(k string) bool { return !slices.Contains(f.whole.Keys, k) })
	}
}

// neededOuterKeys returns the outer keys that are not among some columns, and that the model or the job uses. A job
// that infers its features never trains on one. Its test data gets them all, since the training data may have any of
// them.
func (p *columnPolicy) neededOuterKeys(outer, columns []string) (needed []string) {
	s, candidates := p.request, without(outer, columns)
	if len(candidates) == 0 {
		return nil
	}
	var used []int
	if t := p.model(); t != nil {
		if a, err := s.bind(t, slices.Concat(columns, candidates)); err == nil {
			used = a.Want()
		} else {
			return candidates // so that the error names only what is really missing
		}
	}
	for i, key := range candidates {
		isTested := s.Test && s.Fitted == nil && !s.ignores(key)
		if isTested || slices.Contains(used, len(columns)+i) || slices.Contains(s.Keep, key) || s.Spec.Mentions(key) {
			needed = append(needed, key)
		}
	}
	return needed
}

// keyValues returns the values of a file for the partition keys of the schema.
func (s *Schema) keyValues(f *fileLocation) []string {
	values := slices.Clip(f.values)
	for _, key := range s.names[len(s.names)-s.keys:][min(len(f.values), s.keys):] {
		value, _ := f.whole.Value(key)
		values = append(values, value)
	}
	return values
}

func checkSameKeys(name string, keys []string, first string, firstKeys []string) error {
	if slices.Equal(keys, firstKeys) {
		return nil
	}
	return param.Errorf(param.Invalid, "%s: its partition keys (key=value directories) are %q, "+
		"but those of %s are %q: move the files to directories with the same keys", name, keys, first, firstKeys)
}

// choosePartitions keeps the last partitions among the data files that the condition has left, or all if last is 0. It
// also returns the partitions that are missing between them. The results are zero if the table has no partition key.
func (t *lakeTable) choosePartitions(last int) (c partition.Choice, gaps []partition.Path, err error) {
	key, whyNot := t.PartitionKey()
	if key == "" && last > 0 {
		return c, nil, param.Errorf(param.Invalid, "%s: last_partitions cannot apply, since the %s table %s: "+
			"select rows with where", t.query.path, t.Kind, whyNot)
	}
	if key == "" {
		return c, nil, nil
	}
	files := make([]partition.File, len(t.Parts))
	for i, p := range t.Parts {
		files[i].Name = p.Path
		files[i].Path = partition.Path{Keys: []string{key}, Values: []string{p.Partition}}
	}
	c, err = partition.NewSelector(partition.Rules{Last: last}).Choose(t.query.path, files)
	if err != nil {
		return c, nil, err
	}
	t.Parts, _ = chosen(c, t.Parts)
	files, _ = chosen(c, files)
	// The condition may have dropped partitions by their statistics. Those are not missing.
	exists := table.NewIndex(t.partitionValues())
	gaps = partition.NewSelector(partition.Rules{Where: t.query.where}).Gaps(pathsOf(files))
	gaps = slices.DeleteFunc(gaps, func(p partition.Path) bool { return exists.Has(p.Values[0]) })
	return c, gaps, nil
}

// explainNoRows adds the partitions of a table to the error that no row matches, if no data file can have one.
// t may be nil.
func (t *lakeTable) explainNoRows(err error) error {
	if t == nil || len(t.Parts) > 0 || len(t.all) == 0 || t.PartitionedBy == "" {
		return err
	}
	return fmt.Errorf("%w (%s)", err, partition.Describe(t.PartitionedBy, t.partitionValues()))
}

// partitionValues returns the partitions of all data files that have one, selected or not.
func (t *lakeTable) partitionValues() []string {
	values := buffer.Map(t.all, func(p lake.DataFile) string { return p.Partition })
	return slices.DeleteFunc(values, func(value string) bool { return value == "" })
}
