// Package rowindex finds, hashes and indexes the rows of one split, without parsing their cells. It turns an
// [OpenSplit] into a [DecodedSplit], whose marks let datashard.SplitStore read any range of rows and verify it, and
// whose [Scan] goes into the manifest.
//
//   - split.go has these types.
//   - text.go scans a split of text ([TextScanner]), and chunk.go one piece of it, in any format.
//   - labels.go counts the labels of libsvm and vw on the way.
//   - table.go stores typed rows as blocks, and indexes these as it writes them ([TableIndex]).
//
// Several splits may be scanned at once. A DecodedSplit does not change once the store has published it.
package rowindex
