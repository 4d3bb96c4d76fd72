package wire

import (
	"encoding/binary"
	"hash/crc32"
	"math"

	"github.com/zeebo/xxh3"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// The encodings of a key list in a request.
const (
	formNone  = iota // no keys
	formKept         // packed; the receiver caches it under its ID
	formNamed        // only the ID of a cached list
	formRun          // a contiguous run, with its first key in place of the ID
	formPlain        // packed, too short to cache
	forms
)

// The kinds of requests.
const (
	requestPull = iota
	requestPush
	requestPiece
	requestSteps // a push whose fixed fields are followed by Request.Steps
)

// plainKeys is the length up to which lists are not cached: it would save little and cost memory on both sides.
const plainKeys = 32

// apart is the size in bytes from which F32 values are sent as a separate segment instead of being copied.
const apart = 16 << 10

// Sender encodes the frames of one direction of a stream.
type Sender struct {
	jobs  map[param.JobID]uint32
	lists keyListCache // IDs only
	names []param.JobID

	segments []Segment
	head     *[]byte
	size     int
}

// NewSender returns the sender of a new stream, whose peer knows nothing yet.
func NewSender() *Sender {
	return &Sender{jobs: map[param.JobID]uint32{}, lists: newCache()}
}

// Bound returns an upper bound on the request's encoded size.
func (r *Request) Bound() int {
	return requestBytes + 8 + 8*len(r.Others) + 5*len(r.Offsets) + padding + r.Encoding.Size(len(r.Values)) + 16
}

// Bound returns an upper bound on the reply's encoded size.
func (r *Reply) Bound() int {
	n := replyBytes + r.Encoding.Size(len(r.Values)) + 8
	if r.Refused != nil {
		n += maxFault
	}
	return n
}

func (s *Sender) encode(f *Frame) ([]Segment, error) {
	s.segments, s.size = s.segments[:0], 0
	kind, count := byte(kindRequests), len(f.Requests)
	if len(f.Replies) > 0 {
		kind, count = kindReplies, len(f.Replies)
	}
	s.head = Buffers.Get(4 << 10)
	h := append((*s.head)[:0], magic[0], magic[1], kind, version, 0, 0, 0, 0)
	h = append(h, zeros[:]...) // the number of items is not known yet
	h, err := s.newJobs(h, f.Requests)
	for i := range f.Requests {
		r, before := &f.Requests[i], len(h)
		if h, r.Failed = s.request(h, r); r.Failed != nil {
			h = h[:before]
			count--
		}
	}
	for i := range f.Replies {
		h = s.reply(h, &f.Replies[i])
	}
	s.endSegment(h, nil)
	binary.LittleEndian.PutUint32((*s.segments[0].Data)[8:], uint32(count))
	if err == nil && s.size > MaxMessage {
		err = param.Errorf(param.Invalid, "a frame of %d bytes: more than %d", s.size, MaxMessage)
	}
	if err != nil {
		for _, x := range s.segments {
			x.Home.Put(x.Data)
		}
		return nil, err
	}
	s.seal()
	return s.segments, nil
}

func (s *Sender) seal() {
	sum := uint32(0)
	for i, x := range s.segments {
		part := *x.Data
		if i == 0 {
			part = part[checkedBehind:]
		}
		sum = crc32.Update(sum, castagnoli, part)
	}
	binary.LittleEndian.PutUint32((*s.segments[0].Data)[4:], sum)
}

// newJobs names the jobs that have not been named on the stream.
func (s *Sender) newJobs(h []byte, requests []Request) ([]byte, error) {
	s.names = s.names[:0]
	for i := range requests {
		job := requests[i].Job
		if _, ok := s.jobs[job]; ok {
			continue
		}
		if len(job) > maxName || len(s.jobs) >= maxNames {
			return h, param.Errorf(param.Invalid, "job %.20q: its name is too long, or there are too many on one stream", job)
		}
		s.jobs[job] = uint32(len(s.jobs))
		s.names = append(s.names, job)
	}
	binary.LittleEndian.PutUint16(h[12:], uint16(len(s.names)))
	for _, job := range s.names {
		h = s.reserve(h, 2+len(job)+8)
		h = binary.LittleEndian.AppendUint16(h, uint16(len(job)))
		h = append(h, job...)
	}
	return s.pad(h), nil
}

// pad pads the frame, whose last segment is h, to a multiple of eight bytes.
func (s *Sender) pad(h []byte) []byte {
	for (s.size+len(h))%8 != 0 {
		h = append(h, 0)
	}
	return h
}

func (s *Sender) request(h []byte, r *Request) ([]byte, error) {
	if len(r.Offsets) > MaxList {
		return h, param.Errorf(param.Invalid, "a request for %d parameters: more than %d", len(r.Offsets), MaxList)
	}
	form, named := s.form(r)
	need := requestBytes + 8 + 8*len(r.Others) + padding + 8
	if form == formKept || form == formPlain {
		need += 5 * len(r.Offsets)
	}
	h = s.reserve(h, need)
	at := len(h)
	h = append(h, make([]byte, requestBytes)...)
	b, le := h[at:], binary.LittleEndian
	le.PutUint64(b[0:], r.ID)
	le.PutUint64(b[8:], uint64(r.Term))
	le.PutUint64(b[16:], uint64(r.Round))
	le.PutUint32(b[24:], s.jobs[r.Job])
	le.PutUint32(b[28:], uint32(r.Range))
	le.PutUint32(b[32:], uint32(r.Worker))
	switch {
	case r.Ahead:
		b[36] = requestPiece
	case r.Push && r.Steps > 0:
		b[36] = requestSteps
		h = le.AppendUint64(h, uint64(r.Steps))
	case r.Push:
		b[36] = requestPush
	}
	if form == formNone {
		named.hash = uint64(r.Skipped)
	}
	b[37], b[38] = byte(r.Encoding), form
	le.PutUint32(b[40:], uint32(len(r.Offsets)))
	le.PutUint32(b[48:], uint32(len(r.Values)))
	le.PutUint32(b[52:], uint32(len(r.Others)))
	le.PutUint64(b[56:], named.hash)
	le.PutUint64(b[64:], uint64(r.Rows))
	le.PutUint64(b[72:], math.Float64bits(r.Loss))
	for _, term := range r.Others {
		h = le.AppendUint64(h, uint64(term))
	}
	list := len(h)
	if form == formKept || form == formPlain {
		var err error
		if h, err = packKeys(h, r.Offsets); err != nil {
			return h, err
		}
		le.PutUint32(h[at+44:], uint32(len(h)-list))
		if form == formKept {
			s.lists.add(named, nil)
		}
	}
	if !r.Push { // its encoding is the one that it asks for
		return s.values(s.pad(h), r.Encoding, r.Values, r.Done), nil
	}
	return s.maskOrAppend(s.pad(h), at+37, r.Values, r.Done), nil
}

// isRun reports whether a strictly ascending list has no gaps, which its ends tell.
func isRun(keys []uint32) bool {
	n := len(keys)
	return n > 0 && int(keys[n-1]-keys[0]) == n-1
}

// form chooses how the keys of a request travel.
func (s *Sender) form(r *Request) (byte, keyListID) {
	keys := r.Offsets
	n := len(keys)
	switch {
	case n == 0:
		return formNone, keyListID{}
	case isRun(keys):
		named := keyListID{hash: uint64(keys[0]), count: uint32(n), run: true}
		if _, known := s.lists.find(named); !known {
			s.lists.add(named, nil)
		}
		return formRun, named
	case n <= plainKeys:
		return formPlain, keyListID{}
	}
	named := keyListID{hash: xxh3.Hash(buffer.View[byte](keys)), count: uint32(n)}
	if _, known := s.lists.find(named); known && !r.Whole {
		return formNamed, named
	}
	return formKept, named
}

// maxFault bounds the length of an error message in a reply.
const maxFault = 4 << 10

func (s *Sender) reply(h []byte, r *Reply) []byte {
	h = s.reserve(h, replyBytes+maxFault+8)
	at := len(h)
	h = append(h, make([]byte, replyBytes)...)
	b, le := h[at:], binary.LittleEndian
	le.PutUint64(b[0:], r.ID)
	switch {
	case r.Unknown:
		b[8] = statusUnknown
	case r.Refused != nil:
		text := r.Refused.Error()
		text = text[:min(len(text), maxFault)]
		b[8], b[9] = statusRefused, byte(param.KindOf(r.Refused))
		le.PutUint32(b[12:], uint32(len(text)))
		return s.pad(append(h, text...))
	default:
		b[10] = byte(r.Encoding)
		le.PutUint32(b[12:], uint32(len(r.Values)))
		return s.maskOrAppend(h, at+10, r.Values, r.home())
	}
	return h
}

// status of a reply.
const (
	statusDone = iota
	statusRefused
	statusUnknown
)

// maskOrAppend appends values in the encoding that h has at encodingAt. If that is Masked and they have too few zeros, it
// changes it to F32.
func (s *Sender) maskOrAppend(h []byte, encodingAt int, x []float32, home BufferOwner) []byte {
	if Encoding(h[encodingAt]) == Masked {
		if masked := maskValues(x); masked != nil {
			home.Put(owned(x))
			h = s.endSegment(h, x)
			s.add(Segment{masked, &Buffers})
			return s.pad(h)
		}
		h[encodingAt] = byte(F32)
	}
	return s.values(h, Encoding(h[encodingAt]), x, home)
}

// values appends values, padded to eight bytes.
func (s *Sender) values(h []byte, e Encoding, x []float32, home BufferOwner) []byte {
	n := e.Size(len(x))
	if e == F32 && n >= apart {
		h = s.endSegment(h, x)
		s.add(Segment{owned(x), home})
	} else {
		h = s.reserve(h, n+8)
		h = h[:len(h)+n]
		e.encode(h[len(h)-n:], x)
		home.Put(owned(x))
	}
	return append(h, zeros[:-n&7]...)
}

var zeros [8]byte

// reserve makes room for n more bytes in the current segment.
func (s *Sender) reserve(h []byte, n int) []byte {
	if len(h)+n <= cap(h) {
		return h
	}
	b := Buffers.Get(max(len(h)+n, 2*cap(h)))
	copy(*b, h)
	Buffers.Put(s.head)
	s.head = b
	return (*b)[:len(h)]
}

// endSegment ends the current segment, and begins another if values follow.
func (s *Sender) endSegment(h []byte, next []float32) []byte {
	*s.head = h
	s.add(Segment{s.head, &Buffers})
	if next == nil {
		return nil
	}
	s.head = Buffers.Get(4 << 10)
	return (*s.head)[:0]
}

func (s *Sender) add(x Segment) {
	s.size += len(*x.Data)
	s.segments = append(s.segments, x)
}
