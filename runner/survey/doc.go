// Package survey profiles a dataset for which there is no job yet. It reports each column's type,
// distribution and missing values, the bad rows, and the probable label column. It renders the
// profile as text for a terminal or as an HTML page, and drafts a job that trains on the data.
//
// The main function is Profile. parley data profile calls it. It reads all rows of a datashard.Scanner
// into a profile.Table, on all cores, and returns a Survey. The types of the columns are those that a job infers. A
// Survey is plain data, and its JSON is an interface for other programs. The result is deterministic. For a draft of
// large data, a Profiler reads only an excerpt.
//
// Memory is bounded. Up to 100,000 distinct values per column are counted exactly, or fewer if
// those of all columns exceed 128 MiB. Beyond that, statistics are estimated, and marked as
// estimates. Relations between columns and the label are estimated from a sample of about 20,000
// rows.
//
// Any number of goroutines may read a Survey.
//
// # Profiling
//
// survey.go opens the data, tablereader.go reads the rows of a table, and excerpt.go limits how many. columnprofile.go
// turns the profile of a column into the Column of column.go, with stats.go and histogram.go for its distribution.
// sparse.go profiles sparse rows, and vectors.go marks the columns that were lists. label.go guesses the label and finds
// columns that give it away, and classes.go tells its classes apart. quantities.go and ids.go tell quantities, row
// numbers and useful ids apart. print.go and page.go render a Survey, with the formats of humanize.go.
//
// # Drafting
//
// Survey.Draft (draft.go) drafts a job for review, and Survey.DraftFor (request.go) one that package runner trains at
// once. Both fill in a jobDraft, which holds the decisions:
//
//   - The roles of the columns: roles.go. draftfeature.go makes a feature of each column.
//   - The task: classes.go decides between classes and quantities. events.go recognizes a log of events,
//     for a recommender. decomposition.go and rank.go draft a job without labels. A modelCheck (modelcheck.go)
//     fits small models to choose the loss and the transforms of numbers.
//   - The validation split: validation.go, from the groups and the drift of groups.go, the copied rows of copies.go,
//     and the test data of testset.go.
//
// A jobWriter (jobwriter.go, jobwriterfeatures.go) then writes the YAML, and a noteWriter (notewriter.go) the notes for
// the user. variants.go lists the variants of a draft among which package selection chooses, crosses.go screens
// combinations of columns for them, and trialsample.go draws the rows on which they are tried.
package survey
