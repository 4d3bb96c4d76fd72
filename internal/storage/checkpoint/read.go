package checkpoint

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"

	"parley/internal/param"
)

// ReadPart reads a part of the checkpoint dir that its manifest describes, decodes the
// header into what header points to and returns the sections in the order in which
// they were written. Every byte was verified when it returns without an error. Errors
// are Corrupt, with the file and the offset, where bytes are damaged, missing or of
// another part; Invalid if the part is of another format; those of the store
// otherwise.
func ReadPart(ctx context.Context, s Store, dir string, p Part, header any) ([]Section, error) {
	name := dir + "/" + p.File
	in, err := s.Open(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, param.Errorf(param.Corrupt, "%s: the part of range %d is missing, so this checkpoint cannot be used: %w", displayName(s, name), p.Range, err)
	}
	if err != nil {
		return nil, err
	}
	defer in.Close() // it was only read
	r := &partReader{in: in, name: displayName(s, name), size: p.Bytes}
	h, err := r.head()
	if err != nil {
		return nil, err
	}
	if err := r.check(h, dir, p); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(h.Header, header); err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: unexpected header: %w", r.name, err)
	}
	sections := make([]Section, len(h.Sections))
	for i, e := range h.Sections {
		if sections[i], err = r.section(e); err != nil {
			return nil, err
		}
	}
	return sections, r.end(p)
}

type partReader struct {
	in   io.Reader
	name string
	size int64  // of the file, as the manifest says
	pos  int64  // of the next byte
	sum  uint32 // as in Part, of what is before pos
}

// read fills p and updates the part's checksum.
func (r *partReader) read(p []byte) error {
	err := r.fill(p)
	r.sum = crc32.Update(r.sum, castagnoli, p)
	return err
}

func (r *partReader) fill(p []byte) error {
	n, err := io.ReadFull(r.in, p)
	r.pos += int64(n)
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return param.Errorf(param.Corrupt, "%s: ends at byte %d of %d: it is truncated; use an older checkpoint", r.name, r.pos, r.size)
	case err != nil:
		return storageError("read", r.name, err)
	}
	return nil
}

// verify reads a checksum, which is not a part of the sum, and compares it with that of the bytes since from.
func (r *partReader) verify(want uint32, from int64, what string) error {
	var sum [sumSize]byte
	if err := r.fill(sum[:]); err != nil {
		return err
	}
	if binary.LittleEndian.Uint32(sum[:]) != want {
		return param.Errorf(param.Corrupt, "%s: bytes %d to %d (%s) are corrupt: their checksum does not match; use an older checkpoint", r.name, from, r.pos, what)
	}
	return nil
}

// head reads what stands before the sections.
func (r *partReader) head() (*partHeader, error) {
	var fixed [fixedSize]byte
	if err := r.read(fixed[:]); err != nil {
		return nil, err
	}
	if string(fixed[:8]) != magic {
		return nil, param.Errorf(param.Corrupt, "%s: bytes 0 to 8 are not the signature of a checkpoint part; use an older checkpoint", r.name)
	}
	length := int64(binary.LittleEndian.Uint32(fixed[12:]))
	if length > maxHead || fixedSize+length+2*sumSize > r.size {
		return nil, param.Errorf(param.Corrupt, "%s: a header of %d bytes at byte 12 does not fit a file of %d: use an older checkpoint", r.name, length, r.size)
	}
	text := make([]byte, length)
	if err := r.read(text); err != nil {
		return nil, err
	}
	if err := r.verify(r.sum, 0, "header"); err != nil {
		return nil, err
	}
	if format := binary.LittleEndian.Uint32(fixed[8:]); format != partFormat {
		return nil, param.Errorf(param.Invalid, "%s: %w", r.name, otherFormat(int(format)))
	}
	var h partHeader
	if err := json.Unmarshal(text, &h); err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: header at byte %d: %w", r.name, fixedSize, err)
	}
	return &h, nil
}

// otherFormat returns the error for an unsupported format version.
func otherFormat(format int) error {
	return param.Errorf(param.Invalid, "written in checkpoint format %d, and this Parley reads formats up to %d: use the release that wrote it", format, Format)
}

// check verifies the header against the manifest's entry.
func (r *partReader) check(h *partHeader, dir string, p Part) error {
	if h.Dir != dir || h.Range != p.Range {
		return param.Errorf(param.Corrupt, "%s: holds range %d of checkpoint %s, not range %d of %s: files were swapped; restore the original ones", r.name, h.Range, h.Dir, p.Range, dir)
	}
	left := p.Bytes - r.pos - sumSize
	for _, e := range h.Sections {
		if e.Bytes < 0 || e.Bytes > left {
			left = -1
			break
		}
		left -= e.size()
	}
	if left != 0 {
		return param.Errorf(param.Corrupt, "%s: the sections in its header do not add up to the %d bytes in the manifest: use an older checkpoint", r.name, p.Bytes)
	}
	return nil
}

// section reads a section and verifies its blocks.
func (r *partReader) section(e sectionExtent) (Section, error) {
	data := make([]byte, e.Bytes)
	for block := range slices.Chunk(data, blockSize) {
		from := r.pos
		if err := r.fill(block); err != nil {
			return Section{}, err
		}
		want := crc32.Checksum(block, castagnoli)
		r.sum = crc32.Update(r.sum, castagnoli, binary.LittleEndian.AppendUint32(nil, want))
		if err := r.verify(want, from, "section "+e.Name); err != nil {
			return Section{}, err
		}
	}
	return Section{e.Name, data}, nil
}

// end verifies the trailing checksum, and that the file ends there.
func (r *partReader) end(p Part) error {
	if r.sum != p.CRC32C {
		return param.Errorf(param.Corrupt, "%s: does not match the manifest (checksum %08x, not %08x): use an older checkpoint", r.name, r.sum, p.CRC32C)
	}
	if err := r.verify(r.sum, 0, "all"); err != nil {
		return err
	}
	var more [1]byte
	switch n, err := io.ReadFull(r.in, more[:]); {
	case n > 0:
		return param.Errorf(param.Corrupt, "%s: has extra data after byte %d: use an older checkpoint", r.name, r.pos)
	case !errors.Is(err, io.EOF):
		return storageError("read", r.name, err)
	}
	return nil
}
