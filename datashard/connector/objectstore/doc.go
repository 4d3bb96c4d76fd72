// Package objectstore declares how datasets reach files that are not on this machine. It has no client of its own:
// callers implement [Remote] and [Object], usually with internal/storage/source.
//
//   - object.go has these interfaces.
//   - access.go has [Access], through which a dataset opens every file and URL, so that the node's policy is checked in
//     one place.
//   - uploaded.go has [Uploaded], the files that a client has sent in place of a path.
//
// An Access is immutable, and objects must be safe for concurrent reads.
package objectstore
