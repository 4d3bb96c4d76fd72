// Package fileheader finds the columns of a file, in its first bytes or in its schema. The result is a [Header]. The
// manifest stores the distinct headers of a dataset as JSON, so the JSON keys of these types must not change. Package
// decoder calls a [Reader] for each file that it opens, and datashard merges the headers into a Schema.
//
//   - header.go has Header, and the [Set] that removes duplicates.
//   - reader.go has Reader, which also chooses how a text file is recoded.
//   - unpacked.go describes files that are decoded to typed or to sparse rows.
//   - csv.go finds the separator, the columns and the quoting of csv files.
//   - firstline.go decides whether their first line is a header, which may differ from what the job or the model says.
//   - jsonl.go finds the fields of jsonl files.
//   - vectors.go finds the vectors in the cells of both.
//
// A Reader is safe for concurrent use. A Header does not change once its file is open.
package fileheader
