package kudu

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"parley/datashard/connector/store/protobuf"
	"parley/datashard/connector/store/storetest"
)

// mock is a master and a tablet server in one. It has the table "t" with the columns id (int64,
// the key) and name (string), in two tablets: rows with even and with odd ids.
type mock struct {
	*testing.T
	address string
	rows    int
	kerberos, follows, busy,
	forgets, // scans in order that were asked twice
	cut bool // the connection, instead of the second answer to a scan

	mu    sync.Mutex
	times map[uint64]bool // at which it was read
	scans map[string]*mockScan
}

type mockScan struct {
	ids     []int // that are left
	asked   int
	columns []protobuf.Fields
}

const mockToken = "may read"

func newMock(t *testing.T, rows int) *mock {
	l := storetest.Listen(t)
	m := &mock{T: t, address: l.Addr().String(), rows: rows, times: map[uint64]bool{}, scans: map[string]*mockScan{}}
	storetest.Serve(t, l, m.serve)
	return m
}

// parse returns the fields of a message that the reader has sent.
func (m *mock) parse(message []byte) protobuf.Fields {
	f, err := protobuf.Parse(nil, message)
	if err != nil {
		m.Error(err)
	}
	return f
}

func (m *mock) serve(c net.Conn) {
	preamble := make([]byte, 7)
	if _, err := io.ReadFull(c, preamble); err != nil {
		return
	}
	if string(preamble) != "hrpc\x09\x00\x00" {
		m.Errorf("the connection begins with %q", preamble)
	}
	for calls := 0; ; calls++ {
		var size [4]byte
		if _, err := io.ReadFull(c, size[:]); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(size[:]))
		if _, err := io.ReadFull(c, frame); err != nil {
			return
		}
		head, n := protowire.ConsumeBytes(frame)
		body, _ := protowire.ConsumeBytes(frame[n:])
		header, request := m.parse(head), m.parse(body)
		var answer protobuf.Message
		var sidecars [][]byte
		failed := false
		switch id := int32(header.Number(3)); id {
		case contextID:
			continue
		case negotiateID:
			answer = m.negotiate(request)
		default:
			if m.busy && calls == 3 { // the first one behind the login
				answer, failed = protobuf.Message{}.Text(1, "the queue is full").Uint(2, tooBusy), true
				break
			}
			name := string(m.parse(header.Bytes(6)).Bytes(2))
			if answer, sidecars = m.call(name, request); answer == nil {
				return
			}
		}
		m.reply(c, header.Number(3), failed, answer, sidecars)
	}
}

func (m *mock) reply(c net.Conn, id uint64, failed bool, answer protobuf.Message, sidecars [][]byte) {
	header := protobuf.Message{}.Uint(1, id)
	if failed {
		header = header.Uint(2, 1)
	}
	for _, s := range sidecars {
		header = header.Uint(3, uint64(len(answer)))
		answer = append(answer, s...)
	}
	frame := protowire.AppendBytes(protowire.AppendBytes(nil, header), answer)
	c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
}

func (m *mock) negotiate(request protobuf.Fields) protobuf.Message {
	if request.Number(2) == stepInitiate {
		if want := "\x00ann\x00secret"; string(request.Bytes(3)) != want {
			m.Errorf("the login is %q, want %q", request.Bytes(3), want)
		}
		return protobuf.Message{}.Uint(2, stepSuccess)
	}
	mechanism := "PLAIN"
	if m.kerberos {
		mechanism = "GSSAPI"
	}
	return protobuf.Message{}.Uint(2, stepNegotiate).Bytes(4, protobuf.Message{}.Text(2, mechanism))
}

func refuse(code uint64, text string) protobuf.Message {
	return protobuf.Message{}.Bytes(1, protobuf.Message{}.Uint(1, code).Bytes(2, protobuf.Message{}.Uint(1, 1).Text(2, text)))
}

// call answers a call. It returns nil to close the connection.
func (m *mock) call(name string, r protobuf.Fields) (protobuf.Message, [][]byte) {
	switch name {
	case "ConnectToMaster":
		if m.follows {
			return protobuf.Message{}.Uint(2, 0), nil
		}
		return protobuf.Message{}.Uint(2, leader), nil
	case "ListTables":
		return protobuf.Message{}.Bytes(2, protobuf.Message{}.Text(1, "1").Text(2, "t")), nil
	case "GetTableSchema":
		if name := m.parse(r.Bytes(1)).Bytes(2); string(name) != "t" {
			return refuse(tableNotFound, "the table does not exist"), nil
		}
		id := protobuf.Message{}.Uint(1, 10).Text(2, "id").Uint(3, typeInt64).Uint(4, 1)
		text := protobuf.Message{}.Uint(1, 11).Text(2, "name").Uint(3, typeString).Uint(5, 1)
		odd := protobuf.Message{}.Uint(1, 12).Text(2, "odd").Uint(3, 99)
		return protobuf.Message{}.Bytes(2, protobuf.Message{}.Bytes(1, id).Bytes(1, text).Bytes(1, odd)).Text(8, mockToken), nil
	case "GetTableLocations":
		host, port, _ := net.SplitHostPort(m.address)
		n := uint64(0)
		for _, c := range port {
			n = 10*n + uint64(c-'0')
		}
		replica := protobuf.Message{}.Uint(1, 0).Uint(2, leader)
		return protobuf.Message{}.Bytes(2, protobuf.Message{}.Text(1, "even").Bytes(7, replica)).Bytes(2, protobuf.Message{}.Text(1, "odd").Bytes(7, replica)).
			Bytes(4, protobuf.Message{}.Text(1, "uuid").Bytes(2, protobuf.Message{}.Text(1, host).Uint(2, n))), nil
	case "ServerClock":
		return protobuf.Message{}.Fixed(1, 1700000000000000<<timeBits), nil
	case "SplitKeyRange":
		if string(r.Bytes(6)) != mockToken {
			return refuse(notAuthorized, "no token"), nil
		}
		var answer protobuf.Message
		for i, before := 1, []byte(nil); i <= 10; i++ {
			key := binary.BigEndian.AppendUint64(nil, uint64(m.rows*i/10))
			piece := protobuf.Message{}.Bytes(1, before).Uint(3, 1)
			if i < 10 {
				piece = piece.Bytes(2, key)
			}
			answer, before = answer.Bytes(2, piece), key
		}
		return answer, nil
	case "Scan":
		return m.scan(r)
	}
	m.Errorf("there is no call %s", name)
	return nil, nil
}

// scan sends 7 rows at a time.
func (m *mock) scan(r protobuf.Fields) (protobuf.Message, [][]byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.scans[string(r.Bytes(1))]
	answer := protobuf.Message{}
	if wish := m.parse(r.Bytes(2)); r.Has(2) {
		if string(wish.Bytes(15)) != mockToken || wish.Number(5) != atSnapshot {
			m.Errorf("a scan has no token or no snapshot")
		}
		if wish.Has(8) && wish.Has(12) {
			return refuse(0, "Cannot specify both a start key and a last key"), nil
		}
		m.times[wish.Number(6)] = true
		columns, _ := wish.Messages(4)
		s = &mockScan{columns: columns}
		for i := range m.rows {
			key := binary.BigEndian.AppendUint64(nil, uint64(i))
			if (i%2 == 0) == (string(wish.Bytes(1)) == "even") && bytes.Compare(key, wish.Bytes(8)) >= 0 && (!wish.Has(9) || bytes.Compare(key, wish.Bytes(9)) < 0) && bytes.Compare(key, wish.Bytes(12)) > 0 {
				s.ids = append(s.ids, i)
			}
		}
		if wish.Number(11) != byKey {
			slices.Reverse(s.ids)
		}
		id := string(binary.BigEndian.AppendUint32(nil, uint32(len(m.scans))))
		m.scans[id] = s
		answer = answer.Text(2, id)
	} else if m.cut {
		return nil, nil
	} else if s.asked++; m.forgets && s.asked == 2 {
		return refuse(expired, "the scanner may have expired"), nil
	}
	n := min(7, len(s.ids))
	ids, ends, valid, text := []byte{}, []byte{0, 0, 0, 0}, make([]byte, (n+7)/8), []byte{}
	for i, x := range s.ids[:n] {
		ids = binary.LittleEndian.AppendUint64(ids, uint64(x))
		if x%3 != 0 {
			valid[i/8] |= 1 << (i % 8)
			text = append(text, "name"...)
		}
		ends = binary.LittleEndian.AppendUint32(ends, uint32(len(text)))
	}
	if n > 0 {
		answer = answer.Bytes(7, binary.BigEndian.AppendUint64(nil, uint64(s.ids[n-1])))
	}
	s.ids = s.ids[n:]
	var block protobuf.Message
	for _, c := range s.columns {
		if string(c.Bytes(2)) == "id" {
			block = block.Bytes(1, protobuf.Message{}.Uint(1, 0))
		} else {
			block = block.Bytes(1, protobuf.Message{}.Uint(1, 1).Uint(2, 2).Uint(3, 3))
		}
	}
	if len(s.ids) > 0 {
		answer = answer.Uint(3, 1)
	}
	return answer.Bytes(5, block.Uint(2, uint64(n))), [][]byte{ids, ends, text, valid}
}
