package message

// Graph is what a PyTorch module computes for all batches of one shape. Package graph runs it. All values are float32,
// including integers and booleans.
type Graph struct {
	Buffers []Buffer      `json:"buffers"`
	Steps   []GraphStep   `json:"steps"`
	Outputs []GraphOutput `json:"outputs"`
}

// Buffer is the memory of a tensor and of its views.
type Buffer struct {
	// Source names the array that fills it: an input or a table of the request, or a constant of the reply. It is ""
	// if a step does.
	Source string `json:"source"`
	Length int    `json:"length"` // 0 for a table, whose length differs from batch to batch
}

// GraphStep is an operation whose first operand gets the result.
type GraphStep struct {
	Op string `json:"op"`
	// Shape is that of all operands, except for two operations with contiguous operands. It is [products, m, n, k] for
	// "matmul", and [ids, width] for "gather", whose arguments are the ids and the table.
	Shape    []int  `json:"shape"`
	Operands []View `json:"operands"`
	Integer  bool   `json:"integer"` // the result is a tensor of integers
}

// View is a strided tensor in a buffer.
type View struct {
	Buffer  int   `json:"buffer"`
	Offset  int   `json:"offset"`
	Strides []int `json:"strides"`
}

// GraphOutput is an output of the module, which fills a buffer.
type GraphOutput struct {
	Name   string  `json:"name"`
	Shape  []int64 `json:"shape"`
	Buffer int     `json:"buffer"`
}
