// Package laketable finds the Delta or Iceberg table at a path, and selects the data files that a job reads. Package
// location calls it while it resolves a path, and datashard.List then reads the table.
//
//   - root.go recognizes the [Root] directory of a table, and refuses paths that name only a part of one.
//   - directory.go implements lake.Directory for local directories, object stores and uploads.
//   - table.go reads the metadata at the version of a [Query], and applies its condition and last_partitions to the
//     [Table].
//
// A Table does not change once its partitions are chosen, and may then be shared.
package laketable
