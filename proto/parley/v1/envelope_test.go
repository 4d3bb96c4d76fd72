package parleyv1

import (
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"parley/internal/param"
)

// TestEnvelopes: every body gets into its own field, which a second field of the same type would prevent.
func TestEnvelopes(t *testing.T) {
	check := func(empty proto.Message, wrap func(proto.Message) proto.Message) {
		fields := empty.ProtoReflect().Descriptor().Fields()
		for i := range fields.Len() {
			body := empty.ProtoReflect().NewField(fields.Get(i)).Message().Interface()
			if envelope := wrap(body); !envelope.ProtoReflect().Has(fields.Get(i)) || unwrap(envelope) != body {
				t.Errorf("%s is sent as %v", fields.Get(i).FullName(), envelope)
			}
		}
		if body := unwrap(empty); body != nil {
			t.Errorf("an empty %T has the body %T", empty, body)
		}
	}
	check(new(CoordinatorMessage), func(body proto.Message) proto.Message { return ToAgent(body) })
	check(new(AgentMessage), func(body proto.Message) proto.Message { return ToCoordinator(body) })
}

// TestNamedTypes: the protobuf runtime handles every field that has a go_type. It panics if the underlying type is not
// that of the field.
func TestNamedTypes(t *testing.T) {
	messages := []proto.Message{
		&Snapped{Name: &CheckpointName{Version: 1 << 40}, Parts: map[param.RangeID][]byte{7: {1}}},
		&Promote{Copies: []param.RangeID{1, 1 << 20}, Terms: []param.Term{1 << 33}},
		&Unit{Set: "train", Term: 3},
		&RangeStatus{Waited: -5},
	}
	all := File_parley_v1_control_proto.Messages()
	for i := range all.Len() {
		messages = append(messages, newMessage(t, all.Get(i)))
	}
	for _, m := range messages {
		for _, codec := range []struct {
			marshal   func(proto.Message) ([]byte, error)
			unmarshal func([]byte, proto.Message) error
		}{{proto.Marshal, proto.Unmarshal}, {prototext.Marshal, prototext.Unmarshal}} {
			data, err := codec.marshal(proto.Clone(m))
			if err != nil {
				t.Fatal(err)
			}
			got := m.ProtoReflect().New().Interface()
			if err := codec.unmarshal(data, got); err != nil || !proto.Equal(got, m) {
				t.Errorf("%T %v arrives as %v: %v", m, m, got, err)
			}
		}
	}
}

func newMessage(t *testing.T, d protoreflect.MessageDescriptor) proto.Message {
	typ, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	if err != nil {
		t.Fatal(err)
	}
	return typ.New().Interface()
}
