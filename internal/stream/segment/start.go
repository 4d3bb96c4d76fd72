package segment

import "time"

// Start says where in a stream a job begins. At most one field is set, and the zero value is the earliest row.
type Start struct {
	// Latest begins after the newest row.
	Latest bool `json:"latest,omitempty"`
	// Time begins with the rows that the source received at or after it.
	Time time.Time `json:"time,omitzero"`
	// Offsets has the first offset to read, by partition, as the report of a job shows them. Other partitions begin
	// at their earliest row.
	Offsets map[string]string `json:"offsets,omitempty"`
}

// IsEarliest reports whether s is the zero value.
func (s Start) IsEarliest() bool { return !s.Latest && s.Time.IsZero() && len(s.Offsets) == 0 }
