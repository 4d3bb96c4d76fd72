// Package datashard lists the files of a dataset, scans them, and divides their rows into shards. A dataset is a file,
// a directory, a glob, a URL or a table, in one of the formats of docs/guides/data.md. node/agent calls this package on
// each trainer, and commands call it to profile, convert and predict. It knows nothing of parameters, sockets or
// clocks: rows from other trainers come through Options.Peers.
//
// # Terms
//
//   - A split is a part of a file that one trainer can decode by itself. That trainer is its holder
//     (docs/adr/0009-splits.md).
//   - A shard is up to 1,024 consecutive rows of the dataset, wherever they are stored. A unit is a fixed group of
//     splits or shards that one call scans or fits.
//   - The manifest (plan.Manifest) describes the files, splits, shards and columns to all nodes.
//   - The transform is the fitted preprocessing, which turns raw rows into features.
//   - Raw rows are lines of text, or typed: decoded from Parquet or Arrow to blocks of columns.
//
// # Steps
//
// Each step has a type, which is made from that of the step before. In one process, [Open] and [Scanner.Describe]
// (describe.go) lead through all of them.
//
// The caller describes the dataset in a [Source] (source.go), and its own resources in [Options] (options.go).
//
// A [Listing] has the files (listing.go). It selects their partitions (partitions.go), and divides them into splits
// (divide.go). It also tells whether they have changed (revision.go), and which to upload (upload.go).
//
// A [Scanner] (scanner.go) finds and hashes the rows of each split (scan.go). Trainers share that work, and one of them
// assembles the manifest (assemble.go) into a [ScanResult] (scanresult.go, numberformat.go, counts.go). The headers of
// the files become the [Schema] (schema.go, schemamerge.go, schemafields.go, schemawarnings.go). reread.go scans the
// same files for another model.
//
// A [Fitter] computes the statistics of units (fit.go, fitpass.go, folds.go). From these, internal/feature/datastats
// builds the transform and the final manifest.
//
// A [Loader] (loader.go) reads the rows of a manifest: as cached shards (load.go, blocks.go), as coded blocks
// (codedblock.go), as raw cells (cells.go), through a [BatchReader] for a trained model (batchreader.go, rowkeys.go),
// or as samples (sample.go, shortruns.go, baseline.go).
//
// All reading takes one path. The [SplitStore] keeps the decoded splits (splitstore.go), and cuts ranges of rows out of
// them (extent.go). A rowLocator fetches those by position (rowlocator.go), as rowRuns (rowrun.go). A rowParser turns
// each into cells (rowparser.go) and features (modelrows.go), unless the holder is asked to (peerparse.go).
//
// # Packages below
//
// format has the readers of single formats, and format/decoder opens a split with them. connector reaches what is not a
// plain file. The others each do one job for this package: location finds files, columnuse decides which columns are
// read, rowfilter applies data.where, rowindex and rowhash index and hash rows, and excerpt reads a part of a large
// dataset. rawfile and spool hold bytes, and rowcache, shardcache and cachekey cache rows. shuffle, expansion and
// holdout serve particular kinds of jobs.
//
// # Memory and concurrency
//
// Whatever the size of the data, a dataset keeps in memory at most Options.MemoryLimit of decoded splits,
// Options.CacheBytes of parsed rows, a sparse index of its splits, and the chunks that are being read.
//
// Listing, Scanner, Fitter and Loader are safe for concurrent use, but Scanner.Close must be called after all other
// calls have returned. A BatchReader belongs to one goroutine.
package datashard
