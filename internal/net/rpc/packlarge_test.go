package rpc

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"parley/internal/migrate"
	"parley/internal/param"
	"parley/internal/plan"
)

// TestPackManifest: a separate transform comes back, also for a node that reads the manifest as plain JSON.
func TestPackManifest(t *testing.T) {
	want := plan.Manifest{Rows: 3, Names: []string{"a"}, Transform: fmt.Appendf(nil, `{"terms":"%s"}`, bytes.Repeat([]byte("x"), largeBytes))}
	data := PackManifest(&want)
	for form, packed := range map[string][]byte{"plain": Pack(&want), "separate": data} {
		if got, err := UnpackManifest(packed); err != nil || !reflect.DeepEqual(*got, want) {
			t.Errorf("%s: the manifest differs; error %v", form, err)
		}
	}
	var plain plan.Manifest
	if err := Unpack(data, &plain); err != nil || !reflect.DeepEqual(plain, want) {
		t.Errorf("the manifest differs as plain JSON; error %v", err)
	}
	for n := range data {
		if _, err := UnpackManifest(data[:n]); param.KindOf(err) != param.Invalid {
			t.Fatalf("cut to %d of %d bytes: %v", n, len(data), err)
		}
	}
}

func TestFrontCodedTransform(t *testing.T) {
	const want = `["ab","ac"]`
	frame := Compress([]byte("\x00[\"ab\x00ac\"]"))
	coded := slices.Concat([]byte(migrate.FrontCodedMagic), []byte{byte(len(want)), byte(len(frame))}, frame)
	_, others, _ := cutManifest(PackManifest(&plan.Manifest{Rows: 3, Transform: bytes.Repeat([]byte("1"), largeBytes)}))
	if got, err := UnpackManifest(joinManifest(coded, others)); err != nil || string(got.Transform) != want {
		t.Errorf("manifest %+v, error %v", got, err)
	}
}

func TestPackFiles(t *testing.T) {
	want := map[string][]byte{"a": []byte("x"), "other": []byte("yz")}
	data := PackFiles(map[string][]byte{"a": Compress(want["a"]), "other": Compress(want["other"])})
	if got, err := UnpackFiles(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("files %q, error %v", got, err)
	}
	for _, cut := range []string{"\x01", "\x01a", "\x01a\x02b", "\x01a\x01b", "\xff"} {
		if _, err := UnpackFiles([]byte(filesMagic + cut)); param.KindOf(err) != param.Invalid {
			t.Errorf("%q: %v", cut, err)
		}
	}
}
