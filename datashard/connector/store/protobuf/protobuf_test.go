package protobuf

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// TestAgainstLibrary compares with messages of protobuf's own library, both ways.
func TestAgainstLibrary(t *testing.T) {
	written := Message{}.Text(1, "name").Bytes(4, Message{}.Text(1, "inner")).Bytes(4, Message{}.Text(1, "second")).Bytes(7, Message{}.Uint(3, 1))
	var m descriptorpb.DescriptorProto
	if err := proto.Unmarshal(written, &m); err != nil || m.GetName() != "name" || len(m.EnumType) != 2 || m.EnumType[1].GetName() != "second" || !m.GetOptions().GetDeprecated() {
		t.Errorf("the library reads %v, %v", &m, err)
	}
	text, err := proto.Marshal(&m)
	if err != nil {
		t.Fatal(err)
	}
	f, err := Parse(nil, text)
	if err != nil {
		t.Fatal(err)
	}
	enums, err := f.Messages(4)
	if err != nil || string(f.Bytes(1)) != "name" || len(enums) != 2 || string(enums[0].Bytes(1)) != "inner" {
		t.Errorf("got %v, %v", f, err)
	}
	if options, err := f.Message(7); err != nil || options.Number(3) != 1 || options.Has(2) {
		t.Errorf("got %v, %v", options, err)
	}
}

func TestFixed(t *testing.T) {
	if f, err := Parse(nil, Message{}.Fixed(6, 1<<63).Uint(2, 5).Uint(2, 7)); err != nil || f.Number(6) != 1<<63 || f.Number(2) != 7 {
		t.Errorf("got %v, %v", f, err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(Message{}.Text(1, "name").Fixed(2, 7).Uint(3, 1)))
	f.Fuzz(func(t *testing.T, text []byte) {
		fields, err := Parse(nil, text)
		if err == nil && len(text) > 0 && len(fields) == 0 {
			t.Error("fields are lost")
		}
	})
}
