package dictionary

import (
	"crypto/sha256"
	"fmt"
	"io"
	"runtime"

	"parley/internal/param"
	"parley/internal/storage/scratch"
)

// PartName identifies a Part by its content.
type PartName struct {
	SHA256 string // in hexadecimal
	Size   int
}

// Part is a piece of a job's dictionaries: the unit that the coordinator stores, and that nodes fetch. Its JSON has only
// its name. It is immutable.
type Part struct {
	PartName
	data   []byte
	memory *scratch.Region
}

// NewPart returns a Part with a copy of data.
func NewPart(data []byte) *Part {
	p := &Part{PartName: nameOf(data)}
	p.data, p.memory = scratch.Make(len(data), func(copied []byte) {
		for at := 0; at < len(data); at += copyStep { // in steps, for the reason that Grow gives
			copy(copied[at:], data[at:min(at+copyStep, len(data))])
		}
	})
	return p
}

func nameOf(data []byte) PartName { return PartName{fmt.Sprintf("%x", sha256.Sum256(data)), len(data)} }

// ReadPart reads the Part with a name. The error is Corrupt if the content is another.
func ReadPart(name PartName, from io.Reader) (*Part, error) {
	data, memory, err := scratch.Read(from, name.Size)
	if err != nil {
		return nil, fmt.Errorf("part %.12s of the dictionaries: %w", name.SHA256, err)
	}
	p := &Part{PartName: name, data: data, memory: memory}
	if nameOf(p.data) != name {
		return nil, param.Errorf(param.Corrupt, "part %.12s of the dictionaries is damaged", name.SHA256)
	}
	return p, nil
}

// Bytes returns the content, which is valid while p is reachable.
func (p *Part) Bytes() []byte { return p.data }

// pieceBytes is the size of the pieces in which a Part travels. A slow link must carry several within one timeout.
const pieceBytes = 256 << 10

// AppendPiece appends a piece of the content, from an offset on.
func (p *Part) AppendPiece(dst []byte, from uint64) []byte {
	defer runtime.KeepAlive(p)
	rest := p.data[min(from, uint64(len(p.data))):]
	return append(dst, rest[:min(len(rest), pieceBytes)]...)
}

// StoredRun is a Run with its place in a Part.
type StoredRun struct {
	Run
	part *Part // nil if the Run is in none yet
	at   int
}

// RunAt returns the Run at an offset of p, and reports whether p has so many bytes there.
func (p *Part) RunAt(at, size int) (r StoredRun, ok bool) {
	if at < 0 || size < 0 || size > len(p.data)-at {
		return r, false
	}
	return StoredRun{p.data[at : at+size : at+size], p, at}, true
}

// Store copies r to a Part of its own.
func (r Run) Store() StoredRun {
	stored, _ := NewPart(r).RunAt(0, len(r))
	return stored
}
