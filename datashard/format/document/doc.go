// Package document reads the formats whose rows are plain text: documents, in which a file is a row, and text, in which
// a line is.
//
//   - reader.go has [Reader], which presents a group of files as a table. Package decoder creates one for each group,
//     and only one goroutine at a time uses it.
//   - text.go converts the content of a file to UTF-8, or finds that it is not text.
//   - notes.go has [Notes], which counts the files that were skipped, for warnings.
//   - lines.go finds and parses the rows of the format text.
package document
