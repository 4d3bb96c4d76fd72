// Package decoder opens the splits of a dataset, whatever their format. A [Decoder] decompresses, transcodes, converts
// and filters a file, so that datashard sees only UTF-8 lines or blocks of typed rows. datashard.SplitStore calls
// [Decoder.OpenSplit] once for each split.
//
//   - decoder.go has Decoder, and chooses how a file is opened.
//   - text.go opens text files, and longrow.go stops decompressing one whose row is too long.
//   - columnar.go decodes Parquet, Arrow and documents, and cache.go keeps the result on disk.
//   - lists.go measures the lists of typed files once for the whole dataset.
//   - wide.go converts files whose features are wide vectors in text to sparse rows.
//   - unpack.go opens UCI bag of words, Matrix Market, npz and IDX files, and classes.go numbers their labels.
//   - sparse.go converts their rows, and the sparse ones of Parquet and Arrow, to blocks.
//
// A Decoder is safe for concurrent use.
package decoder
