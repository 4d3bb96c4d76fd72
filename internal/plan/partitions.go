package plan

// Window describes which partitions of a dataset a job has read, by the values of its outermost partition key.
type Window struct {
	Key        string `json:"key"`        // the name of the outermost partition key, such as dt
	First      string `json:"first"`      // its least value, as it is written in the data
	Last       string `json:"last"`       // its greatest value
	Partitions int    `json:"partitions"` // the number of its distinct values
}
