// Package feature applies and saves a Transform, which turns raw rows (table.Batch) into the sparse rows that a model
// learns from (batch.CSR). It reads labels and sample weights, builds numeric, categorical, datetime, binned, crossed
// and text features, and marks the rows that cannot be used as bad. Package fitting makes the Transform from the
// training data. It is a package of its own so that prediction does not link it.
//
// A [Transform] consists of a [Definition] and a [Layout]. The Definition is what is saved with the model: the job's
// settings ([Config]), and the fitted [State] of each [Feature]. The Layout says which of the model's columns each
// feature has, and what they mean. Transform.Bind returns an [Applier] for the columns of one dataset.
//
// datashard and predict apply Transforms, and internal/artifact saves them. Training methods, reports and exports read
// their descriptions. A Transform is immutable and safe for concurrent use. An Applier is not, so each goroutine binds
// its own.
//
// A fit must reject the same rows as an Applier, for the same reasons. Both therefore read their batches with a
// [Parser], a [Binding] and, for a user's own model, a [WordEncoder]. These types, the [ColumnChecker], and the fields
// of a Definition are exported for package fitting alone, as are the helpers that go with them.
//
// # What a Transform is
//
//   - transform.go has the Transform, and binds it to a dataset, whose columns columncheck.go checks.
//   - definition.go builds a Transform. config.go has its settings, and state.go the fitted state of a feature.
//   - layout.go assigns the model's columns.
//   - categorylist.go holds the categories of a feature, and spelling.go finds one in another spelling.
//   - json.go saves, reads and validates a Transform. largejson.go does so quickly for millions of categories.
//   - warmmodel.go packs the description of an earlier model into the job of a warm start.
//
// # Reading a batch
//
//   - parser.go parses each column at most once. numbers.go parses numbers, zone.go converts datetimes to the time zone
//     of the training data, and categorykeys.go collects categories for a lookup.
//   - check.go has the Binding, which validates the cells and marks the bad rows.
//   - label.go reads labels. recode.go and classcodes.go recode those that float32 cannot tell apart.
//   - weightmap.go and zeroweight.go read sample weights. unreadable.go takes unreadable cells for missing values.
//   - codes.go, dense.go, repeats.go and bytewords.go are fast paths, which change no result: for dictionary-encoded
//     columns, typed numbers without gaps, numbers that recur, and cells of up to 8 bytes.
//
// # Making model rows
//
//   - apply.go has the Applier. fill.go computes one feature at a time for all rows, and assemble.go gathers each row.
//     fields.go makes a coded block instead.
//   - hashing.go hashes features, and sortnetwork.go sorts the hashed rows.
//   - crosses.go, slope.go, average.go, trend.go, infinity.go and documents.go are for crosses, slopes by category,
//     unseen combinations, datetimes as numbers, flags of infinities and markers, and text.
//   - sparse.go transforms rows that are sparse already, as in libsvm.
//   - events.go and ids.go turn the ids of users and items into events.
//   - module.go, modulewords.go and moduleids.go encode the inputs of a user's own model.
//   - simd_amd64.go calls the AVX2 kernels that kernels_amd64.go declares, and which tools/kernelgen generates.
//     simd_other.go stands in for it on other processors.
//
// # Describing a Transform
//
//   - inputs.go and vectors.go list the columns that the data must have.
//   - columnname.go, spans.go, units.go and reference.go have the methods of a Layout that describe the model's
//     columns.
//   - fitted.go describes the features for exports, which compute them in another language.
//   - reformat.go, targets.go and unhashed.go derive a Transform from another: for another notation of numbers and
//     dates, for the labels alone, and for naming hashed columns.
//   - observe.go hands the parsed inputs to the detection of drift, and unseen.go counts values that training has not
//     seen.
//
// The tests that need a fitted Transform, which include most tests of the Applier, are in package fitting.
package feature
