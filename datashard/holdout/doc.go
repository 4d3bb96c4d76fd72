// Package holdout tells which rows of the training data a job has held out, so that another model can be measured on
// the same rows. datashard.Loader.Holdout calls [Find], and the resulting [Set] is immutable.
package holdout
