// Package datastats merges the statistics that trainers collect from the units of a dataset, and builds its final
// manifest: the number of columns, the labels, the feature transform and the bad rows. It also runs the data quality
// checks (data.quality), and finds the boundaries of data.split.
//
// The main type is [Collector]. datashard returns [UnitStats] for each unit, and the coordinator, or a process that
// works alone, adds them to a Collector. The same rows give the same manifest, whichever node read them. The statistics
// themselves are those of package fitting. No type of this package is safe for concurrent use.
//
// # The settings
//
//   - collector.go derives a fitting.Spec from a job, and compiles it. labels.go and module.go add what the kind of
//     model needs.
//   - absent.go adapts a Spec to test data, and decomposition.go to models without labels.
//
// # The manifest
//
//   - collector.go has the Collector, and completes the manifests of training and test data.
//   - partitions.go encodes and adds the counts of categories that trainers merge among themselves.
//   - labels.go lists the classes, and warm.go keeps those of an earlier model.
//   - survey.go asks for another pass once stop words, stems and phrases are chosen.
//   - account.go records what became of each column.
//
// # Checks
//
//   - quality.go checks data.quality, and vocabulary.go the vocabulary of libsvm rows.
//   - grouping.go tells whether sample weights are counts of identical rows.
//
// # Splits
//
//   - splitkey.go turns the cells of the column of data.split into sort keys, and keycounts.go counts these in a unit.
//   - foldsearch.go finds the boundaries from those counts ([FoldSearch]).
//   - heldout.go sums up how the split divides the rows.
package datastats
