package custom_test

import "parley/custom"

// ratings predicts a rating as the sum of a mean and the item's own offset. Its job has tables: {offsets: [item]}.
type ratings struct{}

func (ratings) Describe(*custom.Setup) (custom.Description, error) {
	return custom.Description{
		Inputs:  []string{"item"},
		Labels:  []string{"rating"},
		Tables:  []custom.Table{{Name: "offsets", Width: 1}},
		Tensors: []custom.Tensor{{Name: "mean", Values: []float32{3}}},
	}, nil
}

func (ratings) predict(b *custom.Batch) []float32 {
	scores := make([]float32, b.Rows)
	for row, item := range b.Integers("item") {
		scores[row] = b.Tensor("mean").Values[0] + b.Table("offsets").Row(item)[0]
	}
	return scores
}

// Loss is the mean squared error.
func (m ratings) Loss(b *custom.Batch) (float64, error) {
	var sum float64
	for row, score := range m.predict(b) {
		residual := score - b.Floats("rating")[row]
		sum += float64(residual * residual)
		if b.Training {
			gradient := 2 * residual / float32(b.Rows)
			b.Tensor("mean").Gradient[0] += gradient
			b.Table("offsets").GradientRow(b.Integers("item")[row])[0] += gradient
		}
	}
	return sum / float64(b.Rows), nil
}

func (m ratings) Outputs(b *custom.Batch) ([]custom.Output, error) {
	return []custom.Output{{Name: "score", Values: m.predict(b)}}, nil
}

// This is the whole main function of a model's program.
func Example() {
	custom.Serve(ratings{})
}
