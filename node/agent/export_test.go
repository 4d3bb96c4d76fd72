package agent

// The seams of the tests in package agent_test, which run whole nodes.
var (
	NewHost    = &newHost
	RangeSpecs = &rangeSpecs
)
