// Package parleyv1 has the messages between nodes, and their gRPC services. Most of it is generated from the .proto
// files by scripts/generate.sh. envelope.go and convert.go are written by hand.
//
// The orders and responses of control.proto are also the output and the input of a coordinator.Machine. A sender gives
// a message away, and does not change it afterwards. A receiver never changes one, since messages share their parts.
package parleyv1

// This file puts the body of a control message, such as a Prepare, into its envelope, and takes it out again. The
// envelopes are CoordinatorMessage and AgentMessage.

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"parley/internal/param"
)

// ToAgent returns the envelope for a message of the coordinator. It panics if CoordinatorMessage has no such body.
func ToAgent(body proto.Message) *CoordinatorMessage { return wrap(new(CoordinatorMessage), body) }

// ToCoordinator returns the envelope for a message of an agent. It panics if AgentMessage has no such body.
func ToCoordinator(body proto.Message) *AgentMessage { return wrap(new(AgentMessage), body) }

// Content is the inverse of ToAgent. It returns nil if there is no body.
func (m *CoordinatorMessage) Content() proto.Message { return unwrap(m) }

// Content is the inverse of ToCoordinator. It returns nil if there is no body.
func (m *AgentMessage) Content() proto.Message { return unwrap(m) }

// wrap sets the field of an envelope that has the type of body. No two of its fields have the same type.
func wrap[Envelope proto.Message](envelope Envelope, body proto.Message) Envelope {
	outer, inner := envelope.ProtoReflect(), body.ProtoReflect()
	fields := outer.Descriptor().Fields()
	for i := range fields.Len() {
		if fields.Get(i).Message() == inner.Descriptor() {
			outer.Set(fields.Get(i), protoreflect.ValueOfMessage(inner))
			return envelope
		}
	}
	panic(fmt.Sprintf("%T is no body of %T", body, envelope))
}

func unwrap(envelope proto.Message) proto.Message {
	outer := envelope.ProtoReflect()
	field := outer.WhichOneof(outer.Descriptor().Oneofs().ByName("body"))
	if field == nil {
		return nil
	}
	return outer.Get(field).Message().Interface()
}

// JobOf returns the job that a body is about, or "" if it names none.
func JobOf(body proto.Message) param.JobID {
	if b, hasJob := body.(interface{ GetJob() string }); hasJob {
		return param.JobID(b.GetJob())
	}
	return ""
}

// SetJob names the job that a body is about, if it has a field for that.
func SetJob(body proto.Message, id param.JobID) {
	m := body.ProtoReflect()
	if field := m.Descriptor().Fields().ByName("job"); field != nil {
		m.Set(field, protoreflect.ValueOfString(string(id)))
	}
}
