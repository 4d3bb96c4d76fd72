package stream

import (
	"encoding/json"
	"fmt"

	"parley/internal/param"
	"parley/internal/stream/segment"
)

// These types are defined in package segment, because the coordinator needs them too.
type (
	Offset    = segment.Offset
	Position  = segment.Position
	Range     = segment.Range
	Segment   = segment.Segment
	Lag       = segment.Lag
	GoneError = segment.GoneError
)

// decodeState reads the State of a position or a segment, and leaves dst alone if there is none.
func decodeState(dst any, state json.RawMessage, source string) error {
	if len(state) == 0 {
		return nil
	}
	if err := json.Unmarshal(state, dst); err != nil {
		return param.Errorf(param.Corrupt, "%s: the stored position is not one of this stream: train into a new output (%w)", source, err)
	}
	return nil
}

func encodeState(state any) json.RawMessage {
	text, _ := json.Marshal(state) // plain values
	return text
}

func gone(source, partition string, offset, earliest any, format string, args ...any) *GoneError {
	return &GoneError{Source: source, Partition: partition, Offset: fmt.Sprint(offset), Earliest: fmt.Sprint(earliest), Message: fmt.Sprintf(format, args...)}
}
