package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/partition"
)

// TableVersion identifies the version of a table that a dataset was read from.
type TableVersion struct {
	Kind    string `json:"kind"`              // Delta, Iceberg, Hive, store or command
	Version int64  `json:"version,omitempty"` // of Delta; of Iceberg the id of the snapshot
	// Records is the metadata file that describes the version: its full path, if a catalog has supplied that.
	Records string `json:"records,omitempty"`
	// Staged is the directory to which the rows of a store were copied. Snapshot identifies the store's state at that
	// time, if the store supports that.
	Staged   string `json:"staged,omitempty"`
	Format   string `json:"format,omitempty"` // of these files
	Snapshot string `json:"snapshot,omitempty"`
	// Files is Manifest.Pin, for the kind Hive: a directory of partitions, whose version is the set of its files.
	Files string `json:"files,omitempty"`
	// Warnings say why the rows that were read may not be those of the table.
	Warnings []param.Warning `json:"warnings,omitempty"`
}

// String describes the version for messages.
func (t *TableVersion) String() string {
	if t.Staged != "" {
		return "written to " + t.Staged
	}
	what := "version"
	if t.Kind == "Iceberg" {
		what = "snapshot"
	}
	return fmt.Sprintf("%s %d of the %s table (%s)", what, t.Version, t.Kind, t.Records)
}

// TableVersions holds the table versions of a job's datasets. Those of the kind Hive are under filesOf their set.
type TableVersions map[Set]*TableVersion

// filesOf returns train_files or test_files. Under the key of the set itself, a client of an earlier release would take
// the entry for version 0 of a Delta table.
func filesOf(set Set) Set { return set + "_files" }

// TablesOf returns the tables that datasets are, nil if none is one. test may be nil.
func TablesOf(train, test *Manifest) TableVersions {
	var tables TableVersions
	for set, m := range map[Set]*Manifest{SetTrain: train, SetTest: test} {
		if m == nil || m.Table == nil && m.Pin == "" {
			continue
		}
		if tables == nil {
			tables = TableVersions{}
		}
		if m.Table != nil {
			tables[set] = m.Table
		} else {
			tables[filesOf(set)] = &TableVersion{Kind: "Hive", Files: m.Pin}
		}
	}
	return tables
}

// Pin returns a job that reads these versions, also when the tables have newer ones.
func (t TableVersions) Pin(j *job.Job) *job.Job {
	pinned := *j
	if table := cmp.Or(t[SetTrain], t[filesOf(SetTrain)]); table != nil {
		pinned.Data.Train = table.Pin(j.Data.Train)
	}
	if table := cmp.Or(t[SetTest], t[filesOf(SetTest)]); table != nil && j.Data.Test != nil {
		test := table.Pin(*j.Data.Test)
		pinned.Data.Test = &test
	}
	return &pinned
}

// SetTable adds to m.Table what was known before the table's files were listed (before, which may be nil), and adds the
// table's warnings to those of the manifest.
func (m *Manifest) SetTable(before *TableVersion) {
	m.Table = m.Table.found(before)
	if m.Table != nil {
		m.Warnings = slices.Concat(m.Warnings, m.Table.Warnings)
	}
}

// found combines t with what was known before the table's files were listed: the staging directory of a store, or the
// full path of the metadata file. before may be nil.
func (t *TableVersion) found(before *TableVersion) *TableVersion {
	if before == nil || before.Staged != "" || t == nil {
		return cmp.Or(before, t)
	}
	found := *t
	found.Records = before.Records
	return &found
}

// Pin returns a source that reads this version.
func (t *TableVersion) Pin(s job.Source) job.Source {
	if t.Files != "" {
		s.Pin = t.Files
		return s
	}
	if t.Staged != "" {
		s.Path, s.Format, s.Table, s.Query, s.Order = job.Location(t.Staged), t.Format, "", "", ""
		if t.Kind != "command" { // a database has applied the filter already
			s.Where = ""
		}
		return s
	}
	if s.Catalog != "" {
		s.Path, s.Catalog, s.Table = job.Location(t.Records), "", ""
		return s
	}
	if _, snapshot := s.Version.Number(); t.Kind != "Iceberg" || snapshot || s.AsOf != "" {
		s.Version, s.AsOf = job.NumberOf(t.Version), ""
		return s
	}
	// Pin the Iceberg metadata file instead of the snapshot id. It records the current column names and types, which
	// may differ from the snapshot's, and which snapshot each branch and tag pointed to.
	if !strings.HasSuffix(s.Path.Full(), t.Records) {
		s.Path = job.Location(strings.TrimRight(s.Path.Full(), "/") + "/" + t.Records)
	}
	return s
}

// Window describes which partitions of a dataset a job has read, by the values of its outermost partition key.
type Window struct {
	Key        string `json:"key"`        // the name of the outermost partition key, such as dt
	First      string `json:"first"`      // its least value, as it is written in the data
	Last       string `json:"last"`       // its greatest value
	Partitions int    `json:"partitions"` // the number of its distinct values
}

// String returns the range of values, such as dt=2026-03-04..2026-03-06, or "" if w is nil.
func (w *Window) String() string {
	switch {
	case w == nil:
		return ""
	case w.First == w.Last:
		return w.Key + "=" + w.Last
	}
	return w.Key + "=" + w.First + ".." + w.Last
}

// EndsBefore reports whether the last value of w comes before that of other, in the order of last_partitions. It is
// false if either is nil, or if their keys differ.
func (w *Window) EndsBefore(other *Window) bool {
	if w == nil || other == nil || w.Key != other.Key {
		return false
	}
	return partition.Before(w.Last, other.Last, w.First, other.First)
}
