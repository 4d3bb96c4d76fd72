package wire

import (
	"encoding/binary"
	"math"
	"unsafe"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Receiver reads the frames of one direction of a stream.
type Receiver struct {
	jobs  []param.JobID
	lists keyListCache
	// pieces has the values that came ahead of the next push to each range, in memory of Floats.
	pieces map[pieceTarget][]float32
}

// NewReceiver returns the receiver of a new stream. Close ends it.
func NewReceiver() *Receiver {
	return &Receiver{lists: newCache(), pieces: map[pieceTarget][]float32{}}
}

// Close releases the cached key lists, and the pieces of unfinished pushes. What requests still hold stays valid.
func (v *Receiver) Close() {
	v.lists.clear()
	for _, values := range v.pieces {
		FreeFloats(values)
	}
	clear(v.pieces)
}

// packedKeys are a request's keys as they came.
type packedKeys struct {
	form  byte
	name  keyListID
	bytes []byte
}

// Open begins a received frame and returns the number of its items, to be read
// with Request or Reply. The error is Corrupt for a corrupt frame and Invalid for one
// of something else than Parley of this version; it ends the stream.
func (v *Receiver) Open(f *Frame) (int, error) {
	if f.body == nil {
		return len(f.Requests) + len(f.Replies), nil
	}
	if f.err != nil {
		return 0, f.err
	}
	b := *f.body.buf
	least := requestBytes
	if b[2] == kindReplies {
		least = replyBytes
	}
	f.count, f.read = int(binary.LittleEndian.Uint32(b[8:])), headerBytes
	if f.count > (len(b)-headerBytes)/least {
		return 0, param.Errorf(param.Invalid, "a frame of %d bytes claims %d items", len(b), f.count)
	}
	for range binary.LittleEndian.Uint16(b[12:]) {
		n, err := f.next(2)
		if err != nil {
			return 0, err
		}
		job, err := f.next(int(binary.LittleEndian.Uint16(n)))
		if err != nil {
			return 0, err
		}
		if len(v.jobs) >= maxNames || len(job) > maxName {
			return 0, param.Errorf(param.Invalid, "the peer uses too many job names on one stream, or names that are too long")
		}
		v.jobs = append(v.jobs, param.JobID(job))
	}
	_, err := f.next(-f.read & 7)
	return f.count, err
}

func (f *Frame) next(n int) ([]byte, error) {
	b := (*f.body.buf)[f.read:]
	if n > len(b) {
		return nil, param.Errorf(param.Invalid, "a frame of %d bytes is truncated: %d more bytes are needed", f.body.size, n-len(b))
	}
	f.read += n
	return b[:n:n], nil
}

// kind rejects a frame of another kind than want.
func (f *Frame) kind(want byte) error {
	if (*f.body.buf)[2] != want {
		return param.Errorf(param.Invalid, "a frame of kind %q where one of kind %q is expected", (*f.body.buf)[2], want)
	}
	return nil
}

// Request reads the next request. Its keys are set by Keys, which is called, if
// at all, before the next Request. An error ends the stream; it is Invalid.
func (v *Receiver) Request(f *Frame, r *Request) error {
	if f.body == nil {
		if f.read >= len(f.Requests) {
			return param.Errorf(param.Invalid, "a frame without requests")
		}
		*r = f.Requests[f.read]
		f.read++
		return nil
	}
	if err := f.kind(kindRequests); err != nil {
		return err
	}
	b, err := f.next(requestBytes)
	if err != nil {
		return err
	}
	le := binary.LittleEndian
	*r = Request{ID: le.Uint64(b[0:]), Term: param.Term(le.Uint64(b[8:])), Round: param.Round(le.Uint64(b[16:])),
		Range: param.RangeID(le.Uint32(b[28:])), Worker: param.Worker(le.Uint32(b[32:])),
		Push: b[36] != requestPull, Ahead: b[36] == requestPiece, Encoding: Encoding(b[37]), Rows: int64(le.Uint64(b[64:])), Loss: math.Float64frombits(le.Uint64(b[72:])),
		keys: packedKeys{form: b[38], name: keyListID{hash: le.Uint64(b[56:]), count: le.Uint32(b[40:])}}}
	job := le.Uint32(b[24:])
	if int64(job) >= int64(len(v.jobs)) || b[36] > requestSteps || r.Encoding >= encodings || r.keys.form >= forms {
		return param.Errorf(param.Invalid, "request %d has job %d of %d, kind %d, encoding %d, index form %d", r.ID, job, len(v.jobs), b[36], b[37], b[38])
	}
	r.Job = v.jobs[job]
	if r.Push && r.keys.form == formNone {
		r.Skipped = int(min(r.keys.name.hash, MaxMessage))
	}
	if b[36] == requestSteps {
		steps, err := f.next(8)
		if err != nil {
			return err
		}
		r.Steps = param.Round(le.Uint64(steps))
	}
	if n := le.Uint32(b[52:]); n > 0 {
		terms, err := f.next(8 * int(n))
		if err != nil {
			return err
		}
		r.Others = make([]param.Term, n)
		for i := range r.Others {
			r.Others[i] = param.Term(le.Uint64(terms[8*i:]))
		}
	}
	if r.keys.bytes, err = f.next(int(le.Uint32(b[44:]))); err != nil {
		return err
	}
	if _, err = f.next(-f.read & 7); err != nil {
		return err
	}
	r.Values, r.hold, err = f.values(r.Encoding, int(le.Uint32(b[48:])))
	return err
}

// values reads n values. They lie in the frame's memory if they can, else they
// are unpacked beside it.
func (f *Frame) values(e Encoding, n int) ([]float32, *BufferRef, error) {
	if e == Masked {
		values, err := f.maskedValues(n)
		if err == nil {
			_, err = f.next(-f.read & 7)
		}
		if err != nil {
			return nil, nil, err
		}
		h := newHold(f.body)
		h.values = values
		return values, h, nil
	}
	b, err := f.next(e.Size(n))
	if err != nil {
		return nil, nil, err
	}
	if _, err := f.next(-f.read & 7); err != nil {
		return nil, nil, err
	}
	h := newHold(f.body)
	if n == 0 {
		return nil, h, nil
	}
	if e == F32 && uintptr(unsafe.Pointer(unsafe.SliceData(b)))%4 == 0 {
		return buffer.View[float32](b), h, nil
	}
	h.values = Floats(n)
	e.decode(h.values, b)
	return h.values, h, nil
}

// Keys decodes the request's key list into Offsets, and checks that all are below limit. unknown is true if the request
// refers to a list that is not in the cache. An error is Invalid, and fails only this request.
func (v *Receiver) Keys(r *Request, limit int64) (unknown bool, err error) {
	k := r.keys
	if r.local {
		if n := len(r.Offsets); n > 0 && int64(r.Offsets[n-1]) >= limit {
			return false, beyond(int64(r.Offsets[n-1]), limit)
		}
		return false, nil
	}
	var l *keyList
	switch k.form {
	case formNone:
		return false, nil
	case formNamed:
		l, known := v.lists.find(k.name)
		if !known {
			return true, nil
		}
		if last := int64(l.keys[len(l.keys)-1]); last >= limit { // cached for a larger range
			return false, beyond(last, limit)
		}
		r.retain(l)
		return false, nil
	case formRun:
		l, err = v.run(k.name, limit)
	default:
		l, err = unpacked(k, limit)
	}
	if err != nil {
		return false, err
	}
	r.retain(l)
	switch k.form {
	case formPlain:
		l.release()
	case formKept:
		v.lists.add(k.name, l)
	}
	return false, nil
}

// Checked reports whether the caller may skip verifying that Offsets is strictly ascending. That is so for a decoded
// request, whose encoding guarantees it. An in-process request was never decoded, so it is trusted only if it is a
// contiguous run from 0.
func (r *Request) Checked() bool { return !r.local || isRun(r.Offsets) && r.Offsets[0] == 0 }

func beyond(key, limit int64) error {
	return param.Errorf(param.Invalid, "index %d of a list is beyond the %d parameters of the range", key, limit)
}

// retain adds a reference to a list, which goes with the request's hold.
func (r *Request) retain(l *keyList) {
	l.refs.Add(1)
	r.hold.list = l
	r.Offsets = l.keys
}

// run returns the keys of a contiguous run. Only its bounds are sent, so the expanded list is cached.
func (v *Receiver) run(n keyListID, limit int64) (*keyList, error) {
	n.run = true
	if end := n.hash + uint64(n.count); n.count == 0 || n.hash > 1<<32 || end > uint64(limit) {
		return nil, beyond(int64(min(n.hash, 1<<32))+int64(n.count)-1, limit)
	}
	if l, known := v.lists.find(n); known {
		return l, nil
	}
	l := newList(int(n.count))
	for i := range l.keys {
		l.keys[i] = uint32(n.hash) + uint32(i)
	}
	v.lists.add(n, l)
	return l, nil
}

func unpacked(k packedKeys, limit int64) (*keyList, error) {
	n := int64(k.name.count)
	if n == 0 || n > limit || n > group*int64(len(k.bytes)) || n > MaxList {
		return nil, param.Errorf(param.Invalid, "a list of %d indices in %d bytes, for a range of %d", n, len(k.bytes), limit)
	}
	l := newList(int(n))
	if err := unpackKeys(l.keys, k.bytes, limit); err != nil {
		l.release()
		return nil, err
	}
	return l, nil
}

// Reply reads the next reply. The error is Invalid and ends the stream.
func (v *Receiver) Reply(f *Frame, r *Reply) error {
	if f.body == nil {
		if f.read >= len(f.Replies) {
			return param.Errorf(param.Invalid, "a frame without replies")
		}
		*r = f.Replies[f.read]
		f.read++
		return nil
	}
	if err := f.kind(kindReplies); err != nil {
		return err
	}
	b, err := f.next(replyBytes)
	if err != nil {
		return err
	}
	n := int(binary.LittleEndian.Uint32(b[12:]))
	*r = Reply{ID: binary.LittleEndian.Uint64(b), Encoding: Encoding(b[10]), Unknown: b[8] == statusUnknown}
	if b[8] > statusUnknown || r.Encoding >= encodings {
		return param.Errorf(param.Invalid, "reply %d has status %d and encoding %d", r.ID, b[8], b[10])
	}
	switch b[8] {
	case statusRefused:
		text, err := f.next(n)
		if err != nil {
			return err
		}
		r.Refused = param.Errorf(param.ErrorKind(b[9]), "%s", text)
		_, err = f.next(-f.read & 7)
		return err
	case statusDone:
		r.Values, r.hold, err = f.values(r.Encoding, n)
	}
	return err
}
