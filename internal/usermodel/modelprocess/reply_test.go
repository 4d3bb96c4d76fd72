//go:build unix

package modelprocess_test

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"parley/internal/testing/testmodel"
	"parley/internal/usermodel/message"
	. "parley/internal/usermodel/modelprocess"
)

// serveScript is a model that sends the headers of a script, one a line, with zeros as their data. It exits after the
// last one. It builds the messages from the description of the format, and not with a message.Writer.
func serveScript(script string) {
	requests := message.NewReader(os.NewFile(message.RequestFD, "requests"))
	replies := os.NewFile(message.ReplyFD, "replies")
	for line := range strings.Lines(script) {
		if _, err := requests.Next(); err != nil {
			break
		}
		var header message.Header
		_ = json.Unmarshal([]byte(line), &header)
		var size int64
		for _, array := range header.Arrays {
			n, _ := array.Bytes()
			size += n
		}
		data := binary.LittleEndian.AppendUint32([]byte("PMP\x01"), uint32(len(line)))
		data = binary.LittleEndian.AppendUint64(data, uint64(size))
		data = append(data, line...)
		_, _ = replies.Write(append(data, make([]byte, min(size, 1024))...))
	}
	os.Exit(0)
}

func scripted(t *testing.T, headers ...string) *Pool {
	return poolOf(t, Program{Command: []string{testmodel.Command()[0], "scripted", strings.Join(headers, "\n")}}, Options{})
}

func description(arguments, tensors string) string {
	return `{"type":"result","module":{"arguments":[` + arguments + `],"tensors":[` + tensors + `]}}`
}

const (
	columnX = `{"name":"x"}`
	tensorW = `{"name":"w","shape":[2,3],"role":"parameter"}`
)

func TestBadDescriptions(t *testing.T) {
	for want, header := range map[string]string{
		"no licence":          `{"type":"error","error":"no licence"}`,
		"must have a module":  `{"type":"result"}`,
		`the type "hello"`:    `{"type":"hello"}`,
		"its header":          `{"type":`,
		"reads no column":     description("", tensorW),
		`column "x" twice`:    description(columnX+","+columnX, tensorW),
		"printable bytes":     description(`{"name":"a\nb"}`, tensorW),
		"nothing to train":    description(columnX, `{"name":"w","role":"frozen"}`),
		`two tensors named`:   description(columnX, tensorW+","+tensorW),
		`"a b" cannot be`:     description(columnX, `{"name":"a b","role":"parameter"}`),
		`the role "weight"`:   description(columnX, `{"name":"w","role":"weight"}`),
		"negative or too":     description(columnX, `{"name":"w","shape":[4294967296,4294967296],"role":"parameter"}`),
		"name large embeddin": description(columnX, `{"name":"w","shape":[3000000000],"role":"parameter"}`),
		"has the width 0":     `{"type":"result","module":{"arguments":[{"name":"x"}],"tables":[{"name":"t"}]}}`,
	} {
		err := scripted(t, header).Do(t.Context(), func(*Process) error { return nil })
		wantInvalid(t, err, want)
	}
}

func TestBadReplies(t *testing.T) {
	const loss = `{"name":"loss","dtype":"float64"}`
	array := func(name, shape string) string {
		return `{"name":"` + name + `","dtype":"float32","shape":` + shape + `}`
	}
	for _, c := range []struct {
		task         Task
		arrays, want string
	}{
		{Gradients, loss, `lacks "tensor/w"`},
		{Gradients, loss + "," + array("tensor/w", "[3,2]"), "the shape [3 2]"},
		{Gradients, loss + "," + array("tensor/v", "[2,3]"), `where "tensor/w" is due`},
		{Loss, loss + "," + array("tensor/w", "[2,3]"), "not asked for"},
		{Loss, array("loss", "[]"), "float64"},
		{Outputs, loss, "as an output"},
		{Outputs, array("output/a", "[2]") + "," + array("output/a", "[2]"), "two outputs"},
		{Outputs, `{"name":"output/a","dtype":"int64","shape":[2]}`, "float32"},
		{Outputs, array("output/a", "[1000000000]"), "may have 2048 MB"},
		{Outputs, array("output/a", "[1000]"), "exited with status 0"}, // the data is cut short
	} {
		pool := scripted(t, description(columnX, tensorW), `{"type":"result","arrays":[`+c.arrays+`]}`)
		err := pool.Do(t.Context(), func(p *Process) error {
			r := &Request{Task: c.task, Rows: 2}
			return p.Compute(t.Context(), r, testmodel.Destinations(p.Module(), r))
		})
		wantInvalid(t, err, c.want)
	}
}
