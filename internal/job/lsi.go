package job

// LSIOptions holds the keys of lsi.
type LSIOptions struct {
	Block  int  `json:"block,omitempty" jsonschema:"minimum=1,maximum=256" jsonschema_description:"Block size: vectors multiplied per pass over the data, for lsi, rounded up to a multiple of 16; 16 by default."`
	Center bool `json:"center,omitempty" jsonschema_description:"Whether lsi subtracts the mean of each column, which makes it a principal component analysis (PCA); false by default."`
}

// Panel returns the number of vectors that a pass multiplies: Block, rounded up to the 16 that the kernel takes at once.
func (o *LSIOptions) Panel() int { return ceilDiv(o.Block, 16) * 16 }

// MeasuredTogether is the number of topics whose residuals lsi computes in one pass, at the end of training.
const MeasuredTogether = 64

// LeastPasses returns the minimum number of passes of lsi: a first one, enough to find a vector for each topic, and
// those that compute the residuals and the mean.
func (m *Model) LeastPasses() int {
	passes := 1 + ceilDiv(m.Topics, m.Panel()) + ceilDiv(m.Topics, MeasuredTogether)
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
