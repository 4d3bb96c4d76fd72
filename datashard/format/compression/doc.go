// Package compression reads gzip, zstd and bzip2. A [Codec] is chosen by a file's suffix ([BySuffix]) or by its first
// bytes ([ByContent]). [Spool] decompresses a whole file for package decoder, and words the errors for users.
// Codecs are immutable; a reader belongs to one goroutine.
package compression
