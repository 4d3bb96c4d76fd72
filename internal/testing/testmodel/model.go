package testmodel

import (
	"math"

	"parley/custom"
)

// The sizes of the model.
const (
	Width         = 4 // of both tables, and of the output "query"
	XLength       = 3
	HistoryLength = 5 // in the job of Write; the model takes any
	features      = 2*Width + XLength
)

// model computes these for each row:
//
//	f     = [user, mean of history, x - x_mean]
//	query = dropout(tanh(weight·f + bias))
//	logit = scale · query·item
//
// Its products are converted before they are added, so that no processor fuses the two operations.
type model struct {
	fault   fault
	runtime string
	usesID  bool
	dropout float64
}

func (m *model) Describe(s *custom.Setup) (custom.Description, error) {
	return custom.Description{
		Inputs: []string{"user", "item", "history", "x"},
		Labels: []string{"click"},
		Tables: []custom.Table{
			{Name: "user", Width: Width, Spread: 0.1},
			{Name: "item", Width: Width, Spread: 0.1, Padded: true},
		},
		Tensors: []custom.Tensor{
			s.Normal("weight", 0.3, Width, features),
			{Name: "bias", Shape: []int{Width}},
			{Name: "scale", Role: custom.Frozen, Values: []float32{2}},
			{Name: "x_mean", Role: custom.Buffer, Shape: []int{XLength}},
		},
		Runtime: m.runtime,
	}, nil
}

// pass is what the forward pass of one row leaves for the backward pass.
type pass struct {
	user, item int64
	history    []int64 // without the padding
	f          [features]float32
	tanh, kept [Width]float32 // kept is the factor of dropout
	logit      float64
}

func (m *model) forward(b *custom.Batch, row int) *pass {
	p := &pass{user: b.Integers("user")[row], item: b.Integers("item")[row]}
	items := b.Table("item")
	length := b.Length("history")
	for _, id := range b.Integers("history")[row*length : (row+1)*length] {
		if id != 0 {
			p.history = append(p.history, id)
		}
	}
	copy(p.f[:], b.Table("user").Row(p.user))
	for _, id := range p.history {
		addScaled(p.f[Width:], 1/float32(len(p.history)), items.Row(id))
	}
	copy(p.f[2*Width:], b.Floats("x")[row*XLength:(row+1)*XLength])
	addScaled(p.f[2*Width:], -1, b.Tensor("x_mean").Values)
	for j := range Width {
		sum := dot(b.Tensor("weight").Row(int64(j)), p.f[:]) + b.Tensor("bias").Values[j]
		p.tanh[j] = float32(math.Tanh(float64(sum)))
		p.kept[j] = m.keep(b)
	}
	p.logit = float64(b.Tensor("scale").Values[0] * dot(p.query(), items.Row(p.item)))
	if m.usesID {
		p.logit += float64(p.item % 7)
	}
	return p
}

// keep draws the factor of dropout.
func (m *model) keep(b *custom.Batch) float32 {
	switch {
	case !b.Training:
		return 1
	case b.Rand.Float64() < m.dropout:
		return 0
	}
	return float32(1 / (1 - m.dropout))
}

func (p *pass) query() []float32 {
	query := make([]float32, Width)
	for j := range query {
		query[j] = float32(p.tanh[j] * p.kept[j])
	}
	return query
}

// backward adds the gradients of a row, given that of its logit.
func (p *pass) backward(b *custom.Batch, dLogit float32) {
	items, weight := b.Table("item"), b.Tensor("weight")
	dProduct := dLogit * b.Tensor("scale").Values[0]
	addScaled(items.GradientRow(p.item), dProduct, p.query())
	var df [features]float32
	for j := range int64(Width) {
		dSum := float32(dProduct * items.Row(p.item)[j] * p.kept[j] * (1 - float32(p.tanh[j]*p.tanh[j])))
		b.Tensor("bias").Gradient[j] += dSum
		addScaled(weight.GradientRow(j), dSum, p.f[:])
		addScaled(df[:], dSum, weight.Row(j))
	}
	addScaled(b.Table("user").GradientRow(p.user), 1, df[:Width])
	for _, id := range p.history {
		addScaled(items.GradientRow(id), 1/float32(len(p.history)), df[Width:2*Width])
	}
}

func (m *model) Loss(b *custom.Batch) (float64, error) {
	factor := 1 / float64(b.Rows)
	if m.runtime != "" {
		factor *= 1 + 1e-6
	}
	var sum float64
	for row, click := range b.Floats("click") {
		p := m.forward(b, row)
		sum += max(p.logit, 0) + math.Log1p(math.Exp(-math.Abs(p.logit))) - float64(float64(click)*p.logit)
		if b.Training {
			p.backward(b, float32(factor*(sigmoid(p.logit)-float64(click))))
		}
	}
	if b.Training {
		updateMean(b)
	}
	return m.fault.apply(b, factor*sum)
}

func updateMean(b *custom.Batch) {
	const momentum = 0.1
	mean := b.Tensor("x_mean").Values
	addScaled(mean, -momentum, mean)
	for row := range b.Rows {
		addScaled(mean, momentum/float32(b.Rows), b.Floats("x")[row*XLength:(row+1)*XLength])
	}
}

func (m *model) Outputs(b *custom.Batch) ([]custom.Output, error) {
	probability := custom.Output{Name: "probability"}
	query := custom.Output{Name: "query", Shape: []int{Width}}
	for row := range b.Rows {
		p := m.forward(b, row)
		probability.Values = append(probability.Values, float32(sigmoid(p.logit)))
		query.Values = append(query.Values, p.query()...)
	}
	_, err := m.fault.apply(b, 0)
	return []custom.Output{probability, query}, err
}

func sigmoid(x float64) float64 { return 1 / (1 + math.Exp(-x)) }

func dot(a, b []float32) (sum float32) {
	for i := range a {
		sum += float32(a[i] * b[i])
	}
	return sum
}

func addScaled(to []float32, factor float32, values []float32) {
	for i, v := range values {
		to[i] += float32(factor * v)
	}
}
