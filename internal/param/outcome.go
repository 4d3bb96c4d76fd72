package param

// Outcome is what a training method that ends by itself says about its result.
type Outcome struct {
	// Cut is the round in which the method was asked to finish early, or 0. As run.cut.round it repeats the result.
	Cut Round `json:",omitempty"`
	// NotConverged is the message of the warning not_converged, or "".
	NotConverged string `json:",omitempty"`
}
