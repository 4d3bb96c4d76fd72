package checkpoint

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"parley/internal/param"
)

// Part is the manifest's entry for the file of one range.
type Part struct {
	// Range is the range whose state it holds.
	Range param.RangeID `json:"range"`
	// File is its name in the checkpoint's directory. It contains the checksum, so that a version that is reached again
	// after a rewind does not overwrite a part of a complete checkpoint.
	File string `json:"file"`
	// Bytes is its length.
	Bytes int64 `json:"bytes"`
	// CRC32C covers the header and the checksums of the blocks. It must not cover the blocks too: the CRC of a block
	// followed by its checksum is the same for all blocks of one length.
	CRC32C uint32 `json:"crc32c"`
	// On is the base of an incremental part, and nil for a full one.
	On *BasePart `json:"on,omitempty"`
}

// BasePart is the full part, in an earlier checkpoint, that an incremental part is based on.
type BasePart struct {
	Dir string `json:"dir"`
	Part
}

// Section is a run of bytes of a part: parameters, or a slot of the optimizer.
// It is an alias, so that the sections of packages ps and checkpoint have the same type.
type Section = struct {
	// Name is chosen by the caller.
	Name string
	// Data may be of any length.
	Data []byte
}

// The sizes of a part's pieces, in bytes.
const (
	blockSize = 1 << 20 // each block of a section has a checksum
	sumSize   = 4
	fixedSize = 16 // magic, format and the length of the head
	maxHead   = 64 << 20
)

// magic begins every part, and the version of its layout is next.
const (
	magic      = "PARLEYCP"
	partFormat = 1
)

// castagnoli is computed by instructions of amd64 and arm64.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// partHeader precedes the sections of a part.
type partHeader struct {
	Dir      string          `json:"dir"`
	Range    param.RangeID   `json:"range"`
	Header   json.RawMessage `json:"header"`
	Sections []sectionExtent `json:"sections"`
}

type sectionExtent struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
}

// size returns how many bytes a section takes with its checksums.
func (e sectionExtent) size() int64 { return e.Bytes + sumSize*((e.Bytes+blockSize-1)/blockSize) }

// WritePart writes a range's part of the checkpoint dir (see [Dir]): a header, which
// is anything that encoding/json can write, and sections, which are not copied and
// must not change meanwhile. It returns, when the part is durable, what the manifest
// needs to know of it. Errors are those of the store, or Invalid.
func WritePart(ctx context.Context, s Store, dir string, id param.RangeID, header any, sections []Section) (Part, error) {
	if err := checkDir(dir); err != nil {
		return Part{}, err
	}
	start, err := encodeHead(dir, id, header, sections)
	if err != nil {
		return Part{}, err
	}
	// The checksums come first, since the file name contains the overall one.
	p := Part{Range: id, Bytes: int64(len(start)) + sumSize}
	var sums []byte
	for _, section := range sections {
		for block := range slices.Chunk(section.Data, blockSize) {
			sums = binary.LittleEndian.AppendUint32(sums, crc32.Checksum(block, castagnoli))
		}
		p.Bytes += sectionExtent{Bytes: int64(len(section.Data))}.size()
	}
	p.CRC32C = crc32.Update(crc32.Checksum(start[:len(start)-sumSize], castagnoli), castagnoli, sums)
	sums = binary.LittleEndian.AppendUint32(sums, p.CRC32C)
	p.File = fmt.Sprintf("%05d-%08x.part", id, p.CRC32C)
	err = s.Write(ctx, dir+"/"+p.File, func(w io.Writer) error { return writePart(w, start, sections, sums) })
	if err != nil {
		return Part{}, err
	}
	return p, nil
}

// encodeHead returns a part up to its sections.
func encodeHead(dir string, id param.RangeID, header any, sections []Section) ([]byte, error) {
	text, err := json.Marshal(header)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "checkpoint %s, range %d: header: %w", dir, id, err)
	}
	h := partHeader{Dir: dir, Range: id, Header: text, Sections: make([]sectionExtent, len(sections))}
	for i, section := range sections {
		h.Sections[i] = sectionExtent{section.Name, int64(len(section.Data))}
	}
	if text, err = json.Marshal(h); err != nil {
		return nil, param.Errorf(param.Invalid, "checkpoint %s, range %d: header: %w", dir, id, err)
	}
	if len(text) > maxHead {
		return nil, param.Errorf(param.Invalid, "checkpoint %s, range %d: a header of %d bytes, at most %d are possible: move data to sections", dir, id, len(text), maxHead)
	}
	start := make([]byte, 0, fixedSize+len(text)+sumSize)
	start = append(start, magic...)
	start = binary.LittleEndian.AppendUint32(start, partFormat)
	start = binary.LittleEndian.AppendUint32(start, uint32(len(text)))
	start = append(start, text...)
	return binary.LittleEndian.AppendUint32(start, crc32.Checksum(start, castagnoli)), nil
}

// writePart writes start and the sections. sums has the checksum of each block, and then the overall one.
func writePart(w io.Writer, start []byte, sections []Section, sums []byte) error {
	if err := write(w, start); err != nil {
		return err
	}
	for _, section := range sections {
		for block := range slices.Chunk(section.Data, blockSize) {
			if err := write(w, block); err != nil {
				return err
			}
			if err := write(w, sums[:sumSize]); err != nil {
				return err
			}
			sums = sums[sumSize:]
		}
	}
	return write(w, sums)
}

// write turns a silent short write into an error.
func write(w io.Writer, p []byte) error {
	n, err := w.Write(p)
	if err == nil && n < len(p) {
		err = io.ErrShortWrite
	}
	return err
}
