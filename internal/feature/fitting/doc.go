// Package fitting fits a feature.Transform to the training data.
package fitting
