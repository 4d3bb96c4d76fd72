package job

import (
	"encoding/json"
	"fmt"
	"strings"

	"parley/internal/rows/table"
	"parley/internal/stream/segment"
)

// Start says where a new stream job begins: earliest, latest, a time, or a JSON object with an offset for each
// partition. "" is earliest.
type Start string

func (s Start) isOffsets() bool { return strings.HasPrefix(string(s), "{") && json.Valid([]byte(s)) }

// Parse returns the starting point. An error is worded to follow the name of the key.
func (s Start) Parse() (segment.Start, error) {
	switch {
	case s == "" || s == "earliest":
		return segment.Start{}, nil
	case s == "latest":
		return segment.Start{Latest: true}, nil
	case s.isOffsets():
		return s.parseOffsets()
	}
	at, err := table.ParseTime(string(s))
	if err != nil {
		return segment.Start{}, fmt.Errorf("must be earliest, latest, a time such as 2024-01-31T07:05:00Z, "+
			"or offsets by partition such as {0: 1200, 1: 950}, not %s", printable(string(s)))
	}
	return segment.Start{Time: at}, nil
}

func (s Start) parseOffsets() (start segment.Start, err error) {
	err = json.Unmarshal([]byte(s), &start.Offsets)
	valid := err == nil && len(start.Offsets) > 0
	for _, offset := range start.Offsets {
		valid = valid && offset != "" && strings.Trim(offset, "0123456789") == ""
	}
	if !valid {
		return start, fmt.Errorf("must map partitions to offsets of 0 or more, as in {0: 1200, 1: 950}")
	}
	return start, nil
}

// startAtOffsets returns the Start of a mapping. Offsets are kept as text, since a sequence number fits no integer.
func startAtOffsets(n *yamlNode) Start {
	offsets := map[string]string{}
	for _, e := range n.entries {
		offsets[e.key] = e.value.text
	}
	text, _ := json.Marshal(offsets) // strings
	return Start(text)
}

// MarshalJSON writes offsets as an object.
func (s Start) MarshalJSON() ([]byte, error) {
	if s.isOffsets() {
		return []byte(s), nil
	}
	return json.Marshal(string(s))
}

// UnmarshalJSON reads what MarshalJSON writes.
func (s *Start) UnmarshalJSON(text []byte) error { return unmarshalObjectOrString((*string)(s), text) }

// unmarshalObjectOrString sets dst to the text of a JSON object, or to the value of a JSON string.
func unmarshalObjectOrString(dst *string, text []byte) error {
	if text[0] == '{' {
		*dst = string(text)
		return nil
	}
	return json.Unmarshal(text, dst)
}

func (c *checker) streamStart(j *Job) {
	if t := j.Data.Test; t != nil && t.Start != "" {
		c.idle("data.test.start", "is only for data.train; remove it")
	}
	_, err := j.Data.Train.Start.Parse()
	switch {
	case j.Data.Train.Start != "" && !j.IsStream() && !c.isBad("run.until"):
		c.idle("data.train.start", "is only for streams; set run.until to forever or now, or remove it")
	case err != nil:
		c.fault("data.train.start", "%v", err)
	}
}
