package mongodb

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"parley/datashard/connector/store/storetest"
)

// mock is a server of the collection "c" in the database "shop". It sends three documents at a
// time, in the order of their _ids, which are whole numbers.
type mock struct {
	*testing.T
	address   string
	set       string // the name of its replica set, "" for none
	documents []bson.D
	cut       bool // the connection, instead of the second answer of a cursor

	mu      sync.Mutex
	cursors map[int64][]bson.D
	reads   int // with the time of the snapshot
}

func newMock(t *testing.T, documents ...bson.D) *mock {
	l := storetest.Listen(t)
	m := &mock{T: t, address: l.Addr().String(), documents: documents, cursors: map[int64][]bson.D{}}
	storetest.Serve(t, l, m.serve)
	return m
}

// Numbers of messages: the first one of a connection may be of the old kind.
const opReply, opQuery, opMessage = 1, 2004, 2013

func (m *mock) serve(c net.Conn) {
	for {
		var head [16]byte
		if _, err := io.ReadFull(c, head[:]); err != nil {
			return
		}
		body := make([]byte, binary.LittleEndian.Uint32(head[:])-16)
		if _, err := io.ReadFull(c, body); err != nil {
			return
		}
		kind, before := uint32(opMessage), make([]byte, 5) // flags, and the kind of what follows
		if binary.LittleEndian.Uint32(head[12:]) == opQuery {
			body = body[4:]
			body = body[bytes.IndexByte(body, 0)+9:]
			kind, before = opReply, append(make([]byte, 16), 1, 0, 0, 0)
		} else {
			body = body[5:]
		}
		answer := m.answer(bson.Raw(body[:binary.LittleEndian.Uint32(body)]))
		if answer == nil {
			return
		}
		text, err := bson.Marshal(answer)
		if err != nil {
			m.Error(err)
		}
		message := binary.LittleEndian.AppendUint32(nil, uint32(16+len(before)+len(text)))
		message = append(append(message, 0, 0, 0, 0), head[4:8]...)
		message = append(binary.LittleEndian.AppendUint32(message, kind), before...)
		c.Write(append(message, text...))
	}
}

var snapshotTime = bson.Timestamp{T: 1700000000, I: 3}

// answer answers a command. It returns nil to close the connection.
func (m *mock) answer(r bson.Raw) bson.D {
	m.mu.Lock()
	defer m.mu.Unlock()
	elements, _ := r.Elements()
	ok := bson.E{Key: "ok", Value: 1}
	switch name := elements[0].Key(); name {
	case "hello", "isMaster", "ismaster":
		answer := bson.D{ok, {Key: "isWritablePrimary", Value: true}, {Key: "ismaster", Value: true}, {Key: "minWireVersion", Value: 0}, {Key: "maxWireVersion", Value: 21},
			{Key: "maxBsonObjectSize", Value: 16 << 20}, {Key: "maxMessageSizeBytes", Value: 48 << 20}, {Key: "maxWriteBatchSize", Value: 1000}, {Key: "logicalSessionTimeoutMinutes", Value: 30}}
		if m.set != "" {
			answer = append(answer, bson.E{Key: "setName", Value: m.set}, bson.E{Key: "hosts", Value: bson.A{m.address}}, bson.E{Key: "me", Value: m.address})
		}
		return answer
	case "listCollections":
		return bson.D{ok, cursorOf("firstBatch", 0, []bson.D{{{Key: "name", Value: "c"}, {Key: "type", Value: "collection"}, {Key: "options", Value: bson.D{}}}})}
	case "find":
		if t, i, ok := r.Lookup("readConcern", "atClusterTime").TimestampOK(); ok {
			if (bson.Timestamp{T: t, I: i}) != snapshotTime {
				m.Errorf("the snapshot is at %d.%d", t, i)
			}
			m.reads++
		}
		return m.batch(ok, "firstBatch", int64(len(m.cursors)+1), m.between(r))
	case "getMore":
		if m.cut {
			return nil
		}
		id := r.Lookup("getMore").AsInt64()
		return m.batch(ok, "nextBatch", id, m.cursors[id])
	case "aggregate": // a sample, for the bounds of parts
		return bson.D{ok, cursorOf("firstBatch", 0, m.documents)}
	case "endSessions", "killCursors":
		return bson.D{ok}
	default:
		return bson.D{{Key: "ok", Value: 0}, {Key: "code", Value: 59}, {Key: "errmsg", Value: "no such command: " + name}}
	}
}

// between returns the documents in the range that a request has, up to its limit.
func (m *mock) between(r bson.Raw) (found []bson.D) {
	from, hasFrom := r.Lookup("min", "_id").AsInt64OK()
	to, hasTo := r.Lookup("max", "_id").AsInt64OK()
	limit, _ := r.Lookup("limit").AsInt64OK()
	for _, d := range m.documents {
		id := int64(d[0].Value.(int))
		if (!hasFrom || id >= from) && (!hasTo || id < to) && (limit == 0 || int64(len(found)) < limit) {
			found = append(found, d)
		}
	}
	return found
}

func (m *mock) batch(ok bson.E, name string, id int64, left []bson.D) bson.D {
	now := left[:min(3, len(left))]
	m.cursors[id] = left[len(now):]
	if len(m.cursors[id]) == 0 {
		id = 0
	}
	return bson.D{ok, cursorOf(name, id, now)}
}

func cursorOf(name string, id int64, documents []bson.D) bson.E {
	all := append([]bson.D{}, documents...)
	return bson.E{Key: "cursor", Value: bson.D{{Key: "id", Value: id}, {Key: "ns", Value: "shop.c"}, {Key: name, Value: all}, {Key: "atClusterTime", Value: snapshotTime}}}
}
