package location

import (
	"cmp"
	"context"

	"parley/datashard/connector/objectstore"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
)

// DetectFormat returns the format of the files that were found at a path: from their names, else from the first one's
// content, else from the path. The fallback is libsvm.
func DetectFormat(ctx context.Context, path string, found []File, access *objectstore.Access) (string, error) {
	if objectstore.IsURL(path) && len(found) > 1 && areDocuments(ctx, found, access) {
		return job.Documents, nil
	}
	for _, p := range found {
		if format := job.FormatOf(p.Path); format != "" {
			return format, nil
		}
	}
	head, err := headOf(ctx, found[0], access)
	if err != nil {
		return "", err
	}
	return cmp.Or(datafile.Guess(head), job.FormatOf(path), "libsvm"), nil
}

// HoldsDocuments is job.HoldsDocuments for a path that may be read.
func HoldsDocuments(access *objectstore.Access, path string, selected *partition.Selector) bool {
	return access.Permit.Read(path) == nil && job.HoldsDocuments(path, selected)
}

// areDocuments is job.AreDocuments for remote objects.
func areDocuments(ctx context.Context, found []File, access *objectstore.Access) bool {
	names := buffer.Map(found, func(p File) string { return p.Path })
	return job.AreDocuments(names, func(i int) []byte {
		head, _ := headOf(ctx, found[i], access) // the scan reports the error
		return head
	})
}
