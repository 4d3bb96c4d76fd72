// Package expansion repeats rows whose weights are counts, so that training on aggregated data is like training on the
// single observations (docs/adr/0045-counts.md). [Plan] decides once for a job how many copies there are. [Rows] then
// loads the shards of the shuffled copies, and [Sample] draws some of them. datashard.Loader is both the caller and the
// [Dataset]. Rows is safe for concurrent use.
package expansion
