// Package rowhash computes the data hash, which identifies the rows of a dataset however they are divided into files
// and splits. docs/formats/data.md specifies it. Models and checkpoints store it, so no result of this package may
// change.
//
//   - rowhash.go has [Hash], which combines the hashes of rows. Package rowindex feeds it.
//   - csvlines.go has [CSVLines], which renders typed rows as the csv text that is hashed.
//
// Each value belongs to one goroutine.
package rowhash
