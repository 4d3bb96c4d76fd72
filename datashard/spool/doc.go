// Package spool holds bytes that have no file of their own, such as the text of a compressed file: in memory while a
// budget lasts, and in an unlinked temporary file beyond it. A dataset has one [Spooler], which owns the budget. Each
// [Spool] of it collects one content, and hands it over as a rawfile.File.
//
//   - spool.go has both types, and the limit on decompression bombs.
//   - pages.go keeps the bytes in memory.
//   - spill.go lets all spools share one temporary file.
//   - sortedruns.go keeps the runs of an external sort.
//
// A Spooler is safe for concurrent use. A Spool belongs to one goroutine.
package spool
