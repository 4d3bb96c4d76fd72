// Package excerpt chooses and reads a bounded part of a large dataset, so that a profile or a draft takes about the
// same time for data of any size. The part consists of [Runs] runs of consecutive rows. datashard.OpenExcerpt has a
// [Plan] choose them, and package decoder then reads only these.
//
//   - plan.go has Plan, and places the runs of typed files by row numbers.
//   - text.go places those of text files by stored bytes, and cuts whole rows out of them.
//
// Once the runs are chosen, several files may be read at once.
package excerpt
