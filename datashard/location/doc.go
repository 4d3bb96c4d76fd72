// Package location finds the files that a path stands for, and opens them. A [File] says where one is, which partition
// it belongs to, and which version of it was listed. datashard.List calls [Find], and package decoder opens the
// results.
//
//   - file.go has File and its constructors.
//   - find.go resolves files, directories, globs, URLs and uploads.
//   - documents.go does the same for the format documents, whose files it groups.
//   - queryfile.go pairs libsvm files with LightGBM's files of group sizes.
//   - open.go opens the stored bytes, and detects their compression.
//   - detect.go detects the format.
//   - version.go and stamp_linux.go identify the version of a file for caches.
//   - objectends.go caches the footers of remote files.
//
// Files are changed only while a dataset is listed. Afterwards they may be opened concurrently, until [Close].
package location
