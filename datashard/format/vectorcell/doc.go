// Package vectorcell reads vectors and lists that are stored in single cells. A short vector becomes a numeric column
// for each element. A wide one becomes a sparse row. Package columnuse decides which columns are read like that, and
// package decoder and datashard's parser call this one.
//
//   - lists.go expands the lists of typed files ([WithLists]), and marks the rows whose vectors are faulty.
//   - text.go expands the vectors in the cells of csv files ([Split]).
//   - meter.go measures how long the lists of a column are ([Meter]).
//   - wide.go converts wide vectors that are written as text to libsvm ([WideWriter]).
//
// Each value belongs to one goroutine.
package vectorcell
