package rpc

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/dictionary"
)

// manifestMagic begins a manifest with a separate transform. It is the header of a skippable zstd frame of 4
// bytes, which hold the length of the compressed transform. Three frames follow: transformKey, the transform, and
// the other members. Together they are the manifest's JSON, so Unpack reads it too, unless the transform is front coded.
const manifestMagic = "\x50\x2a\x4d\x18\x04\x00\x00\x00"

// transformKey is a zstd frame of one raw block.
const transformKey = "\x28\xb5\x2f\xfd\x20\x0d\x69\x00\x00" + `{"Transform":`

// partsMagic begins a manifest that names parts, and is followed by the result of Pack. Versions that know no parts thus
// reject the manifest, and do not take it for one without a transform.
const partsMagic = "parley manifest with parts 1\n"

// SplitTransform cuts the JSON of a large transform into compressed parts. It returns nil for a small one.
func SplitTransform(text []byte) []*dictionary.Part {
	if len(text) < plan.LargeTransform {
		return nil
	}
	const mostParts = 32
	chunks := slices.Collect(slices.Chunk(text, max(plan.LargeTransform, len(text)/mostParts+1)))
	return buffer.Map(chunks, func(chunk []byte) *dictionary.Part { return dictionary.NewPart(Compress(chunk)) })
}

// JoinParts completes an unpacked manifest, given the parts of m.PartNames.
func JoinParts(m *plan.Manifest, parts []*dictionary.Part) error {
	for _, p := range parts[:len(m.TransformParts)] {
		chunk, err := Decompress(p.Bytes())
		if err != nil {
			return err
		}
		if m.Transform == nil { // no later chunk is longer
			m.Transform = make([]byte, 0, len(m.TransformParts)*len(chunk))
		}
		m.Transform = append(m.Transform, chunk...)
	}
	if m.Lists != nil {
		m.Lists.Parts = parts[len(m.TransformParts):]
	}
	m.TransformParts = nil
	_, err := m.Lists.Open()
	return err
}

// PackManifest is Pack for a manifest, without the content of its parts. A large Transform gets a frame of its own, so
// that package json does not scan it.
func PackManifest(m *plan.Manifest) []byte {
	if len(m.Parts()) > 0 {
		return append([]byte(partsMagic), Pack(m)...)
	}
	if !m.HasLargeTransform() {
		return Pack(m)
	}
	others := *m
	others.Transform = nil
	text := panics.Must(json.Marshal(&others))
	text[0] = ',' // in place of {
	return joinManifest(Compress(m.Transform), Compress(text))
}

// joinManifest returns a packed manifest, given the frames of its transform and of its other members.
func joinManifest(transform, others []byte) []byte {
	head := binary.LittleEndian.AppendUint32([]byte(manifestMagic), uint32(len(transform)))
	return slices.Concat(head, []byte(transformKey), transform, others)
}

// cutManifest is the inverse of joinManifest. It reports whether data has that form.
func cutManifest(data []byte) (transform, others []byte, ok bool) {
	const begin = 4 + len(transformKey)
	rest, separate := bytes.CutPrefix(data, []byte(manifestMagic))
	if !separate || len(rest) < begin || int64(binary.LittleEndian.Uint32(rest)) > int64(len(rest)-begin) {
		return nil, nil, false
	}
	end := begin + int(binary.LittleEndian.Uint32(rest))
	return rest[begin:end], rest[end:], true
}

// UnpackManifest is the inverse of PackManifest. A result that names parts needs JoinParts. The error is Invalid.
func UnpackManifest(data []byte) (*plan.Manifest, error) {
	m := &plan.Manifest{}
	if !bytes.HasPrefix(data, []byte(manifestMagic)) {
		return m, Unpack(bytes.TrimPrefix(data, []byte(partsMagic)), m)
	}
	transform, others, _ := cutManifest(data)
	if len(transform) == 0 {
		return nil, errTruncated
	}
	text, err := Decompress(others)
	if err == nil {
		m.Transform, err = Decompress(transform)
	}
	if err != nil {
		return nil, err
	}
	copy(text, "{")
	return m, unpackError(json.Unmarshal(text, m))
}

var errTruncated = param.Errorf(param.Invalid, "decode compressed message field: the data ends too early")

// filesMagic begins packed files. Names and compressed contents follow in turns, each behind its length as a uvarint.
const filesMagic = "parley files 1\n"

// PackFiles packs files by name, of which each is the result of Compress.
func PackFiles(compressed map[string][]byte) []byte {
	parts := [][]byte{[]byte(filesMagic)}
	for _, name := range slices.Sorted(maps.Keys(compressed)) {
		for _, field := range [][]byte{[]byte(name), compressed[name]} {
			parts = append(parts, binary.AppendUvarint(nil, uint64(len(field))), field)
		}
	}
	return slices.Concat(parts...)
}

// UnpackFiles returns the plain files of PackFiles. The error is Invalid.
func UnpackFiles(data []byte) (files map[string][]byte, err error) {
	files = map[string][]byte{}
	rest, isBinary := bytes.CutPrefix(data, []byte(filesMagic))
	fields, ok := cutFields(rest)
	if !isBinary || !ok || len(fields)%2 != 0 {
		return nil, errTruncated
	}
	for i := 0; i < len(fields) && err == nil; i += 2 {
		files[string(fields[i])], err = Decompress(fields[i+1])
	}
	return files, err
}

// cutFields divides data into fields, each of which follows its length as a uvarint. It reports whether all are complete.
func cutFields(data []byte) (fields [][]byte, ok bool) {
	for len(data) > 0 {
		size, n := binary.Uvarint(data)
		if n <= 0 || size > uint64(len(data)-n) {
			return nil, false
		}
		fields, data = append(fields, data[n:][:size]), data[n:][size:]
	}
	return fields, true
}
