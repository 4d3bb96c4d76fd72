// Package feature applies and saves a Transform, which turns raw rows into the sparse rows that a model learns from.
// Package fitting makes one from the training data.
package feature
