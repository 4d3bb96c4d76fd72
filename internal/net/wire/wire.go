// Package wire encodes pulls and pushes. Requests go to parameter servers in frames, and replies come
// back in frames. docs/formats/wire.md describes the format.
//
// The main types are Sender and Receiver. Each belongs to one direction of one stream and is not safe
// for concurrent use. They cache job names and lists of parameter indices, so that each is sent once.
// psclient and psserver own them, and internal/net/rpc carries the frames between processes. Within one
// process, frames are copied without encoding.
//
// Malformed input makes a Receiver return an error, and it allocates at most a fixed multiple of the
// bytes received.
package wire

import "parley/internal/param"

const (
	// MaxMessage bounds the bytes of one frame, in either direction. A stream divides a frame into small parts under flow
	// control, so a large one holds up no pings, and takes the receiver's memory only as it arrives.
	MaxMessage = 1<<31 - 1
	// MaxList bounds the number of keys in one list. Even at one byte per value, more would not fit into a frame.
	MaxList = MaxMessage
	// CacheBytes bounds the key lists that are remembered for a stream.
	CacheBytes = 64 << 20
	// maxNames and maxName bound the number and length of the job names that a Receiver caches.
	maxNames = 1024
	maxName  = 512
)

// CheckSize returns an error unless a request or reply of so many bytes fits into a frame beside its header.
func CheckSize(bytes int) error {
	if bytes <= MaxMessage-1<<10 {
		return nil
	}
	return param.Errorf(param.Invalid, "a round would move %d MB of one range, but the limit is %d MB: "+
		"raise run.ranges, or lower run.batch or the sizes of a network's layers", bytes/1e6, MaxMessage/1_000_000)
}

// Request is a pull or a push.
type Request struct {
	ID       uint64 // chosen by the sender, unique on the stream
	Job      param.JobID
	Range    param.RangeID
	Worker   param.Worker
	Term     param.Term
	Others   []param.Term // in a combined push, the terms of the workers after the first
	Round    param.Round
	Steps    param.Round // the number of optimizer steps in a push, or 0 if the range takes the step
	Push     bool
	Encoding Encoding // of the values of a push, or of those that a pull asks for
	Rows     int64
	Loss     float64
	// Offsets are keys relative to the range's first. They must be strictly ascending and never change, since they are
	// not copied within a process. Receiver.Keys sets those of a received request.
	Offsets []uint32
	// Values are what a push contributes. Where each key has several floats (slots), the first of all keys come
	// first, then the second of all keys, and so on.
	Values []float32
	// Ahead says that the values are only a piece of a push, which the receiver keeps. Skipped is the number of values
	// that precede Values and were sent in such pieces. Both are only for pushes without keys. See Receiver.Join.
	Ahead   bool
	Skipped int
	// Done, unless it is nil, is called at most once, when Values are not read any more. Within a process they
	// are then lent to the receiver, which must not change them.
	Done ReleaseFunc
	// Whole forces the full key list to be sent, even if the peer should have it cached. See Reply.Unknown.
	Whole bool
	// Failed is set by the Sender to what is wrong with a request that it has left
	// out.
	Failed error

	keys  packedKeys
	hold  *BufferRef
	local bool // passed within the process, without encoding
}

// Reply is the answer to the request of the same ID.
type Reply struct {
	ID       uint64
	Encoding Encoding
	Values   []float32 // of a pull, slot-major
	// Home takes Values back when they have been sent: &Buffers if they came from Floats
	// and nobody else uses them, a ReleaseFunc, or nil.
	Home BufferOwner
	// Unknown says that the request refers to a key list or to earlier pieces that the server does not have. It must be
	// sent again as a whole.
	Unknown bool
	Refused error // of a kind of package param
	hold    *BufferRef
}

// Hold returns the reference to a received request's memory, which the receiver must release. It may be nil.
func (r *Request) Hold() *BufferRef { return r.hold }

// Hold returns the reference to the memory of a received reply's values.
func (r *Reply) Hold() *BufferRef { return r.hold }
