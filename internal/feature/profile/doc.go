// Package profile describes the columns of a table. Jobs, drafts and parley data profile all read their rows into a
// [Table], so that they find the same types and leave out the same columns.
//
// A Table of some rows merges with that of others, so all cores and trainers share the work. It reads typed numbers as
// they are. For each column it has a coltype.Profile, and it keeps a [Sample] of the rows. The types are a pure function
// of the profiles (coltype.Column.Infer). [Typed] revises them by the sample, where only the label can tell a quantity
// from an id, and finds the columns that are no features.
//
// A job counts the distinct values of its columns anyway, for its dictionaries. Other callers ask for [Details], which
// count them in bounded memory, and which have the statistics that people want to see.
//
//   - table.go has the Table. counter.go parses a batch and counts its numbers, and cells.go profiles them.
//   - details.go and values.go have the Details, and sample.go has the Sample.
//   - typed.go has the decisions that need the sample: quantities.go those about ids, and partitionkeys.go those about
//     the keys of directories.
//
// No type of this package is safe for concurrent use.
package profile
