// Package cachekey makes the keys under which datashard and its packages cache scans, decoded splits, parsed rows and
// statistics on disk. [Of] hashes the values that an entry depends on, and [Generation] should be among them. It has no
// state.
package cachekey
