package artifact

import "math"

// FoldsFile has the out-of-fold predictions of parley train --folds, in the output directory.
const FoldsFile = "folds.csv"

// CrossValidation is the result of parley train --folds.
type CrossValidation struct {
	Mean    MetricValues   `json:"mean"`
	Std     MetricValues   `json:"std"`     // the sample standard deviation
	Metrics []MetricValues `json:"metrics"` // on the held-out rows of each fold
}

// Values returns a metric of the folds that have it. A fold with a single class has no AUC, for example.
func (c *CrossValidation) Values(name string) (values []float64) {
	for _, fold := range c.Metrics {
		if value, defined := fold[name]; defined && !math.IsNaN(value) {
			values = append(values, value)
		}
	}
	return values
}

// NewCrossValidation summarizes the metrics of two or more folds, each over the folds that have it.
func NewCrossValidation(folds []MetricValues) *CrossValidation {
	c := &CrossValidation{Mean: MetricValues{}, Std: MetricValues{}, Metrics: folds}
	for _, fold := range folds {
		for name := range fold {
			c.Mean[name], c.Std[name] = math.NaN(), math.NaN()
		}
	}
	for name := range c.Mean {
		values, mean, squares := c.Values(name), 0.0, 0.0
		for _, value := range values {
			mean += value / float64(len(values))
		}
		for _, value := range values {
			squares += float64((value - mean) * (value - mean))
		}
		if len(values) > 0 {
			c.Mean[name], c.Std[name] = mean, math.Sqrt(squares/float64(len(values)-1))
		}
	}
	return c
}

// HoldoutKeys says which rows data.split has held out: those whose sort key is from Least to Most. See plan.Folds.
type HoldoutKeys struct {
	Reading string `json:"reading,omitempty"`
	Least   uint64 `json:"least,string"`
	Most    uint64 `json:"most,string"`
}
