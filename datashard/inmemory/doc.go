// Package inmemory computes a model's features for a few rows that arrive as an Arrow stream, without listing or
// scanning them as a dataset. The command's pipe, through which Python predicts, tries a [Reader] first. Only one
// goroutine at a time may use one.
package inmemory
