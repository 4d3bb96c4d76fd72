// Package datashard reads datasets and splits them into shards. A dataset is a file, a directory, a
// glob or a URL, plain or compressed, in one of the formats of docs/guides/data.md.
//
// Each step has a type, which is made from that of the step before (docs/adr/0009-splits.md):
//
//   - A [Listing] has the files, and divides them into splits.
//   - A [Scanner] decodes splits, and finds and hashes their rows. Trainers share this work with ScanUnit, and one of
//     them assembles the [ScanResult], whose manifest cuts the rows into shards.
//   - A [Fitter] reads units of that manifest. From its statistics internal/feature/datastats builds the final manifest.
//   - A [Loader] returns the shards of a manifest as batch.CSR, and samples of its rows.
//
// In one process, [Open] and [Scanner.Describe] lead to the Loader. This package knows nothing of parameters, sockets or
// clocks: rows from the [SplitStore] of another trainer come through Options.Peers.
//
// Whatever the size of the data, a dataset keeps in memory at most Options.MemoryLimit of decoded
// splits, Options.CacheBytes of parsed rows, a sparse index of its splits, and the chunks that are being
// read.
//
// These types are safe for concurrent use, but Scanner.Close must be called after all other calls have returned.
package datashard
