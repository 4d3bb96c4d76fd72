package rpc

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

// manifestMagic begins a manifest with a separate transform. It is the header of a skippable zstd frame of 4
// bytes, which hold the length of the compressed transform. Three frames follow: transformKey, the transform, and
// the other members. Together they are the manifest's JSON, so Unpack reads it too, unless the transform is front coded.
const manifestMagic = "\x50\x2a\x4d\x18\x04\x00\x00\x00"

// transformKey is a zstd frame of one raw block.
const transformKey = "\x28\xb5\x2f\xfd\x20\x0d\x69\x00\x00" + `{"Transform":`

// PackManifest is Pack for a manifest whose transform may take hundreds of megabytes. transform is nil,
// or what Compress or CompressSorted has made of m.Transform.
func PackManifest(m *plan.Manifest, transform []byte) []byte {
	if transform == nil {
		return Pack(m)
	}
	others := *m
	others.Transform = nil
	text := panics.Must(json.Marshal(&others))
	text[0] = ',' // in place of {
	return joinManifest(transform, Compress(text))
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

// UnpackManifest is the inverse of PackManifest. If transform is not nil, m lacks its Transform, which the
// caller gets by Decompress unless it has it already. The error is Invalid.
func UnpackManifest(data []byte) (m *plan.Manifest, transform []byte, err error) {
	m = &plan.Manifest{}
	if !bytes.HasPrefix(data, []byte(manifestMagic)) {
		return m, nil, Unpack(data, m)
	}
	transform, others, _ := cutManifest(data)
	if len(transform) == 0 {
		return nil, nil, errTruncated
	}
	text, err := Decompress(others)
	if err != nil {
		return nil, nil, err
	}
	copy(text, "{")
	return m, transform, unpackError(json.Unmarshal(text, m))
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
