// Package fitting fits a feature.Transform to the training data. It infers the types of the columns, collects the
// statistics that the features need, and reports on the data.
//
// [Compile] checks the job's [Spec] against the columns of the data, and returns a [Plan]. A [Fit] collects the
// statistics of some rows: categories, means, quantiles, classes, and a coltype.Profile of each column. Nodes fit
// disjoint rows. Fits merge in any order, and the same rows always give the same bits. Fit.Readings returns the
// inferred column types. If the statistics are not valid for them (see Fit.Settle), the rows are read again with those
// types in the Spec. Fit.Finish then makes the Transform.
//
// datashard adds the rows, and internal/feature/datastats merges the Fits. Package cell parses single values, profile
// describes the columns and decides on their types, and stats has the mergeable statistics. A Plan is immutable and
// safe for concurrent use. A Fit and a [CategoryReducer] are not.
//
// # From a job to a Plan
//
//   - spec.go has the settings, and plan.go has the Plan and Compile.
//   - compile.go compiles the keys of the data section, and compilefeature.go those of data.features and data.read.
//     selection.go expands their lists and patterns, and vectors.go their vectors.
//
// # Collecting statistics
//
//   - fit.go has the Fit, which passes each batch to its parts.
//     counted.go treats sample weights as repetitions, and heldout.go sets the rows aside that are not trained on.
//   - labelfit.go has the part for the labels, [LabelFit]. labelstats.go counts them, labelspellings.go merges the
//     spellings of a class, and exactlabels.go and recode.go are for labels that float32 cannot tell apart.
//   - columnfit.go has the part for the columns of the data. zone.go infers their time zones, and unique.go checks
//     data.quality.unique.
//   - featurefit.go has the part for the features. auto.go and datetimeparts.go are for columns whose type is inferred.
//     categories.go counts categories, and crosses.go their combinations.
//   - terms.go, ids.go and largest.go are for text, for the ids of events, and for sparse rows.
//   - infer.go gives each column its type and notation. types.go has those that the job leaves open decided, and
//     frozen.go does that for interrupted jobs of earlier releases. likelytimes.go saves the second pass for datetimes.
//   - markers.go finds texts such as #DIV/0! among numbers, missingcodes.go numbers such as -999, and documents.go the
//     columns of text.
//
// # Merging
//
//   - merge.go adds one Fit to another, and codec.go encodes a Fit for other nodes and for the cache.
//   - partitions.go divides the counts of categories among the trainers, and reducer.go merges one such partition.
//
// # Making the Transform
//
//   - finish.go has the transformBuilder, which fills in a feature.Definition step by step.
//   - standardize.go fits a numeric feature, and choose.go chooses the categories that get a column.
//   - slope.go, infinity.go, trees.go, decomposition.go and warm.go have what is special about slopes and products,
//     infinite numbers, tree models, decompositions and warm starts, at whichever stage that applies.
//   - modulespec.go, modulecompile.go, modulefit.go, moduletypes.go and moduleids.go take the inputs of a user's own
//     model through all stages.
//
// # Reporting
//
//   - summary.go sums up the rows and the labels, and finds the faults of data.quality.
//   - ignored.go says why a column is not used. warnings.go, patterns.go and unseen.go warn of doubtful data.
//   - frequencies.go lists the most frequent categories, for the baseline of drift.
//
// helpers.go has small functions that many files use.
package fitting
