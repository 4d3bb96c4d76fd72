// Package format names the input formats, and says in a [Spec] what kind of rows each has. Specs are immutable.
//
// The packages below it are of three kinds:
//
//   - bow, columnar, csv, document, idx, jsonl, libsvm, vw, avro and npz each read or write one format, or one family.
//   - sparseblock stores the sparse rows of typed files once they are decoded.
//   - compression, recode and vectorcell decode what several formats share: compression, character encodings and line
//     ends, and vectors within cells.
//   - fileheader finds the columns of a file in any format, and decoder joins all of these to open a split for
//     datashard.
package format
