// Package partition selects the partitions of a dataset by their names alone. A partition is a directory named
// key=value, as Hive, Spark and DuckDB write them, or the files of a Delta or Iceberg table with one partition value.
//
// A [Selector] holds a source's where and last_partitions. [Walk] lists a tree of directories without entering those
// that it excludes, and [Selector.Choose] decides among the files that were found, wherever they come from. [Gaps]
// finds the days, hours or months that a series lacks.
//
// internal/job, internal/storage/source and datashard use this package. Goroutines may share a Selector.
package partition

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"parley/internal/rows/table"
)

// Null is the value of the partition whose rows have none. No directory name can contain this byte.
const Null = "\x00"

// nullName is how Hive and compatible writers spell Null.
const nullName = "__HIVE_DEFAULT_PARTITION__"

// Path is the keys and values of nested partitions, the outermost first.
type Path struct{ Keys, Values []string }

// PathOf parses the key=value directories on the way to a file. The last element of the name is the file's.
func PathOf(name string) (p Path) {
	parts := strings.Split(filepath.ToSlash(name), "/")
	for _, part := range parts[:len(parts)-1] {
		p = p.Enter(part)
	}
	return p
}

// Enter returns the path of a subdirectory. It is p unless that is named key=value.
func (p Path) Enter(directory string) Path {
	key, value, ok := strings.Cut(directory, "=")
	if !ok || key == "" {
		return p
	}
	if value = Unescape(value); value == nullName {
		value = Null
	}
	return p.with(Unescape(key), value)
}

func (p Path) with(key, value string) Path {
	n := len(p.Keys)
	return Path{Keys: append(p.Keys[:n:n], key), Values: append(p.Values[:n:n], value)}
}

// Value returns the innermost value of a key, if the path has that key.
func (p Path) Value(key string) (value string, found bool) {
	for i := len(p.Keys) - 1; i >= 0; i-- {
		if p.Keys[i] == key {
			return p.Values[i], true
		}
	}
	return "", false
}

// repeats returns how many of the keys repeat an earlier one.
func (p Path) repeats() int {
	return len(p.Keys) - len(slices.Compact(slices.Sorted(slices.Values(p.Keys))))
}

// String returns the path for a message, such as dt=2026-03-04/hour=7.
func (p Path) String() string {
	parts := make([]string, len(p.Keys))
	for i, key := range p.Keys {
		parts[i] = key + "=" + Shown(p.Values[i])
	}
	return strings.Join(parts, "/")
}

// Shown returns a value as users know it.
func Shown(value string) string {
	if value == Null {
		return nullName
	}
	return value
}

// Cells returns a column with a partition value in all rows.
func Cells(value string, rows int) table.Column {
	if value == Null {
		return table.AllMissing(rows)
	}
	return table.Constant(value, rows)
}

// Unescape reads the %XX that stand for characters which paths cannot have.
func Unescape(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '%' && i+2 < len(s) {
			if c, err := strconv.ParseUint(s[i+1:i+3], 16, 8); err == nil {
				b.WriteByte(byte(c))
				i += 2
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}
