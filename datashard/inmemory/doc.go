// Package inmemory computes a model's features for rows that arrive as an Arrow stream or as the memory of a matrix,
// without listing or scanning them as a dataset. The command's pipe, through which Python predicts, tries a [Reader]
// first. Only one goroutine at a time may use one.
package inmemory
