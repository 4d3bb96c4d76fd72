// Package rowcache keeps parsed rows in memory, in a [Cache] that evicts the least recently used ones. datashard.Loader
// and package expansion use it; package shardcache is its counterpart on disk. A Cache is safe for concurrent use, and
// callers that miss the same entry share one load.
package rowcache
