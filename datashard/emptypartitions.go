package datashard

// This file keeps the partitions without rows out of last_partitions. An empty export leaves files that have only a header
// or a schema. Their names and sizes do not show that, so the small ones are scanned.

import (
	"context"
	"errors"
	"slices"

	"parley/datashard/location"
	"parley/internal/job"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/storage/partition"
)

// mostEmptyBytes is the size above which a file is taken to have rows. The schema of a Parquet file with a thousand
// columns is smaller.
const mostEmptyBytes = 512 << 10

// emptyPartitions returns the values of the window whose files have no rows. It skips those that are known, and adds the
// others to these.
func (l *Listing) emptyPartitions(ctx context.Context, known map[string]bool) ([]string, error) {
	files := map[string][]location.File{}
	var values []string
	for _, f := range l.files {
		value := f.Partition.Values[0]
		if files[value] == nil && !known[value] {
			values = append(values, value)
		}
		files[value] = append(files[value], f)
	}
	isEmpty := make([]bool, len(values))
	err := parallel.Try(ctx, len(values), func(ctx context.Context, i int) error {
		isEmpty[i] = l.areEmpty(ctx, files[values[i]])
		return context.Cause(ctx)
	})
	var empty []string
	for i, value := range values {
		known[value] = true
		if isEmpty[i] {
			empty = append(empty, value)
		}
	}
	return empty, err
}

// areEmpty reports whether some files have no rows, whatever Source.Where says of these. A file that cannot be read is not
// empty, so the scan of the dataset reports it.
func (l *Listing) areEmpty(ctx context.Context, files []location.File) bool {
	if slices.ContainsFunc(files, func(f location.File) bool { return f.Stored == 0 || f.Stored > mostEmptyBytes }) {
		return false
	}
	source := *l.source
	source.Where = ""
	source.LastPartitions = 0
	options := Options{TempDir: l.options.TempDir, Remote: l.options.Remote, Permit: l.options.Permit, CacheBytes: -1}
	return !slices.ContainsFunc(files, func(f location.File) bool {
		source.Path = job.Location(f.Path)
		scanner, err := Start(ctx, source, options)
		if err == nil {
			defer scanner.Close() // it was only read
			_, err = scanner.Scan(ctx)
		}
		return !errors.Is(err, ErrNoRows)
	})
}

// warnOfEmptyPartitions adds the warning that some values of a key are left out of the window, if there are any.
func (l *Listing) warnOfEmptyPartitions(key string, values []string) {
	if len(values) == 0 {
		return
	}
	slices.Sort(values)
	l.partitions.warnings = append(l.partitions.warnings, param.Warningf("missing_partitions", "%s: the files of %s=%s have no "+
		"rows, so last_partitions passes over them: check the job that writes them, or exclude these with where",
		l.source.Path, key, partition.Abbreviate(values)))
}
