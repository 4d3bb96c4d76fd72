// Package compression reads gzip, zstd and bzip2. A [Codec] is chosen by a file's suffix ([BySuffix]) or by its first
// bytes ([ByContent]). [Spool] decompresses a whole file for package decoder, and words the errors for users.
// compression.go has all of that, and gzip.go the members of a gzip file. Codecs are immutable; a reader belongs to one
// goroutine.
package compression
