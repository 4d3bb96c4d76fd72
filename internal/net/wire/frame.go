package wire

import (
	"slices"

	"parley/internal/param"
)

// The header of a frame.
const (
	magic         = "PW"
	version       = 1
	kindRequests  = 'q'
	kindReplies   = 'r'
	headerBytes   = 16
	requestBytes  = 80 // before its keys and values
	replyBytes    = 16
	checkedBehind = 8 // offset at which the checksummed bytes begin
)

// Frame is one message of a stream: requests or replies. To send one, set either
// and Sender; what is received is read with a Receiver. A Frame is used by one
// goroutine.
type Frame struct {
	Requests []Request
	Replies  []Reply
	// Sender encodes the frame when it leaves the process.
	Sender *Sender

	body   *Body // as received, nil if it came from this process
	read   int   // bytes of body or items that were read
	err    error // why a received frame is invalid
	count  int
	copied int
}

// Segment is a piece of an encoded frame. Home takes Data back when it has been
// sent.
type Segment struct {
	Data *[]byte
	Home BufferOwner
}

// Encode returns the pieces of the frame, in order. The slice is valid until the Sender encodes the next frame, and
// each piece until it is returned to its Home. Values are not copied, so they must stay as they are until then.
func (f *Frame) Encode() ([]Segment, error) {
	if f.Sender == nil {
		return nil, param.Errorf(param.Invalid, "a frame without a sender cannot leave the process")
	}
	segments, err := f.Sender.encode(f)
	f.copied = f.Sender.size
	return segments, err
}

// Take makes the frame the owner of a received body. Open reports whether it is valid.
func (f *Frame) Take(b *Body) {
	f.Release()
	f.body, f.read, f.Requests, f.Replies, f.err = b, 0, nil, nil, b.check()
}

// Size returns the bytes of the frame on the wire, once it has arrived or been
// sent; within a process, those of keys and values.
func (f *Frame) Size() int {
	if f.body != nil {
		return f.body.size
	}
	return f.copied
}

// Release frees a received frame's memory, unless a BufferRef still holds it.
func (f *Frame) Release() {
	f.body.Release()
	f.body = nil
}

// CopyFrom implements rpc.Copier. Values with an owner are handed over, and others copied. They are rounded as their
// encoding would round them, so that one process gives the same results as a cluster.
func (f *Frame) CopyFrom(src any) error {
	s, ok := src.(*Frame)
	if !ok {
		return param.Errorf(param.Invalid, "cannot copy a %T to a frame", src)
	}
	*f = Frame{Requests: slices.Clone(s.Requests), Replies: slices.Clone(s.Replies)}
	for i := range f.Requests {
		r := &f.Requests[i]
		r.hold, r.keys, r.local = newHold(nil), packedKeys{}, true
		r.Values, r.Done = r.hold.borrow(r.Values, r.Encoding, r.Done), nil
		f.copied += 4 * (len(r.Offsets) + len(r.Values))
	}
	for i := range f.Replies {
		r := &f.Replies[i]
		r.hold = newHold(nil)
		if done, lent := r.home().(ReleaseFunc); lent {
			r.Values = r.hold.borrow(r.Values, r.Encoding, done)
		} else {
			r.Encoding.Round(r.Values, r.Values)
			r.hold.values = r.Values
		}
		r.Home = nil
		f.copied += 4 * len(r.Values)
	}
	s.copied = f.copied
	return nil
}
