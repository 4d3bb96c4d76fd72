// Package columnuse decides how the columns of a dataset are used: which are read, under which names, and whether a
// list is a vector, tags or a single cell. The answers depend only on the [Request], which datashard makes of its
// Source, and on the schema or the first rows of a file. The readers of all formats ask the same [Policy], so that a
// table gives the same features in each of them.
//
//   - request.go has Request, and what follows from it alone.
//   - policy.go has Policy, and chooses the columns of typed files and the partition keys that are needed.
//   - spelling.go matches names in any case. Each file's columns are renamed to the spelling of the model or the job
//     when it is opened, so that all later steps compare names exactly.
//   - lists.go decides on lists, and on vectors that are written as text.
//   - wide.go decides whether a file is read as sparse rows, because a wide vector holds its features.
//
// A Policy is safe for concurrent use.
package columnuse
