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

// NewCrossValidation summarizes the metrics of two or more folds. A metric that some fold lacks has the mean NaN.
func NewCrossValidation(folds []MetricValues) *CrossValidation {
	c := &CrossValidation{Mean: MetricValues{}, Std: MetricValues{}, Metrics: folds}
	for _, fold := range folds {
		for name, value := range fold {
			c.Mean[name] += value / float64(len(folds))
		}
	}
	for name := range c.Mean {
		squares := 0.0
		for _, fold := range folds {
			value, defined := fold[name]
			if !defined {
				c.Mean[name] = math.NaN()
			}
			squares += float64((value - c.Mean[name]) * (value - c.Mean[name]))
		}
		c.Std[name] = math.Sqrt(squares / float64(len(folds)-1))
	}
	return c
}

// HoldoutKeys says which rows data.split has held out: those whose sort key is from Least to Most. See plan.Folds.
type HoldoutKeys struct {
	Reading string `json:"reading,omitempty"`
	Least   uint64 `json:"least,string"`
	Most    uint64 `json:"most,string"`
}
