// Package rawfile gives random access to the bytes of one data file, and cuts its text into chunks of whole lines. The
// bytes may be a local file, a remote object, or what package spool has collected. All packages of datashard that read
// files use it.
//
//   - file.go has [File], and the errors for files that cannot be opened or read.
//   - lines.go has [Lines], and divides the byte range of a split into chunks.
//   - limits.go has [Limits], the sizes that bound reading.
//
// Several goroutines may read one File, each with its own buffer, until it is closed.
package rawfile
