// Package rowfilter applies data.where to the rows of files while they are decoded. Everything after that sees only the
// rows that match, so a job gives the model that a file of these rows would. The partitions that the condition excludes
// by their names are not even listed: see internal/storage/partition. Package decoder is the caller.
//
//   - filter.go has [Filter], and tests the rows of a batch.
//   - table.go filters typed rows.
//   - text.go rewrites csv and jsonl text.
//
// A Filter may be applied to several files at once.
package rowfilter
