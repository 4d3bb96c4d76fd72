package job

// LSIOptions holds the keys of lsi.
type LSIOptions struct {
	Block  int  `json:"block,omitempty" jsonschema:"minimum=1,maximum=256" jsonschema_description:"Block size: vectors multiplied per pass over the data, for lsi, rounded up to a multiple of 16; 16 by default."`
	Center bool `json:"center,omitempty" jsonschema_description:"Whether lsi subtracts the mean of each column, which makes it a principal component analysis (PCA); false by default."`
	// Standardize is nil unless the job sets it.
	Standardize *bool `json:"standardize,omitempty" jsonschema_description:"Whether lsi standardizes all numeric columns of a table, or only those whose transform says so. By default it standardizes them unless data.features lists them."`
}

// PCAKind is the model.kind that is a principal component analysis with model.center.
const PCAKind = "lsi"

// Panel returns the number of vectors that a pass multiplies: Block, rounded up to the 16 that the kernel takes at once.
func (o *LSIOptions) Panel() int { return ceilDiv(o.Block, 16) * 16 }

// MeasuredTogether is the most topics whose residuals lsi computes in one pass, at the end of training.
const MeasuredTogether = 64

// LeastPasses returns the minimum number of passes of lsi, including those that compute the residuals.
func (m *Model) LeastPasses() int { return m.PassesToVectors() + ceilDiv(m.Topics, MeasuredTogether) }

// FinishingWork estimates how long lsi takes to finish on request, in ordinary passes. It completes the current pass,
// and then multiplies the vectors of all topics, which costs half as much again in the evaluation.
func (m *Model) FinishingWork() float64 { return 1 + 1.5*float64(m.Topics)/float64(m.Panel()) }

// PassesToVectors returns the number of passes after which lsi has a vector for each topic: one for the mean, a first
// one, and one for each block of topics.
func (m *Model) PassesToVectors() int {
	passes := 1 + ceilDiv(m.Topics, m.Panel())
	if m.Center {
		passes++
	}
	return passes
}

func ceilDiv(n, by int) int { return (n + by - 1) / by }

func (o *LSIOptions) check(c *checker, j *Job) {
	m := &j.Model
	if !c.isBad("model.topics") && !c.isBad("model.block") && m.Passes < m.LeastPasses() {
		c.fault("model.passes", "%d are too few for %d topics with model.block %d: set it to %d or more",
			m.Passes, m.Topics, o.Panel(), m.LeastPasses())
	}
}
