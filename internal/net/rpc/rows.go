package rpc

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	parleyv1 "parley/proto/parley/v1"
)

// Most of a dataset crosses the network in replies of Rows.Get. The generated code would allocate each of them on
// both sides, and copy it three more times. The functions here send the same bytes from and into reused buffers.

// RowsFunc serves a method of Rows. The reply's Data may be in *buffer, which it may replace with a larger one.
type RowsFunc func(ctx context.Context, request *parleyv1.GetRowsRequest, buffer *[]byte) (*parleyv1.GetRowsReply, error)

// RegisterRows registers the service Rows.
func RegisterRows(r grpc.ServiceRegistrar, get, getPart RowsFunc) {
	service := parleyv1.Rows_ServiceDesc
	service.Methods = slices.Clone(service.Methods)
	for i, serve := range []RowsFunc{get, getPart} {
		generated := service.Methods[i].Handler
		service.Methods[i].Handler = func(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
			buffer := replyBuffers.Get().(*[]byte)
			reply, err := generated(&rowsCall{get: serve, buffer: buffer}, ctx, decode, intercept)
			if err != nil {
				replyBuffers.Put(buffer)
				return nil, err
			}
			return &bufferedReply{reply.(*parleyv1.GetRowsReply), buffer}, nil
		}
	}
	r.RegisterService(&service, &rowsCall{})
}

// GetRows calls Rows.Get. The reply's Data may be in *buffer, which it replaces if it is too small.
func GetRows(ctx context.Context, conn Conn, request *parleyv1.GetRowsRequest, buffer *[]byte) (*parleyv1.GetRowsReply, error) {
	return callRows(ctx, conn, parleyv1.Rows_Get_FullMethodName, request, buffer)
}

// GetPart is GetRows for Rows.GetPart.
func GetPart(ctx context.Context, conn Conn, request *parleyv1.GetRowsRequest, buffer *[]byte) (*parleyv1.GetRowsReply, error) {
	return callRows(ctx, conn, parleyv1.Rows_GetPart_FullMethodName, request, buffer)
}

func callRows(ctx context.Context, conn Conn, method string, request *parleyv1.GetRowsRequest, buffer *[]byte) (*parleyv1.GetRowsReply, error) {
	reply := &bufferedReply{new(parleyv1.GetRowsReply), buffer}
	if err := conn.Invoke(ctx, method, request, reply, grpc.ForceCodecV2(bufferedCodec)); err != nil {
		return nil, err
	}
	return reply.GetRowsReply, nil
}

var replyBuffers = sync.Pool{New: func() any { return new([]byte) }}

// rowsCall is the server of one call.
type rowsCall struct {
	parleyv1.UnimplementedRowsServer
	get    RowsFunc
	buffer *[]byte
}

func (c *rowsCall) Get(ctx context.Context, request *parleyv1.GetRowsRequest) (*parleyv1.GetRowsReply, error) {
	return c.get(ctx, request, c.buffer)
}

func (c *rowsCall) GetPart(ctx context.Context, request *parleyv1.GetRowsRequest) (*parleyv1.GetRowsReply, error) {
	return c.get(ctx, request, c.buffer)
}

// bufferedReply is a reply with the buffer that holds its Data.
type bufferedReply struct {
	*parleyv1.GetRowsReply
	buffer *[]byte
}

// RecvPut receives a message of Uploads.Put. Its Data may be in *buffer, which it replaces if it is too small.
func RecvPut(stream grpc.ServerStream, buffer *[]byte) (*parleyv1.PutRequest, error) {
	m := new(parleyv1.PutRequest)
	return m, stream.RecvMsg(&bufferedMessage{m, &m.Data, buffer})
}

// Fetch calls Models.Fetch. The Data of a message from recv is valid until the next call.
func Fetch(ctx context.Context, conn Conn, request *parleyv1.FetchRequest) (recv func() (*parleyv1.FetchReply, error), err error) {
	stream, err := parleyv1.NewModelsClient(conn).Fetch(ctx, request, grpc.ForceCodecV2(bufferedCodec))
	var buffer []byte
	return func() (*parleyv1.FetchReply, error) {
		m := new(parleyv1.FetchReply)
		return m, stream.RecvMsg(&bufferedMessage{m, &m.Data, &buffer})
	}, err
}

// bufferedMessage is a message to receive, with its field Data and the buffer for that.
type bufferedMessage struct {
	proto.Message
	data, buffer *[]byte
}

// sentBuffer is the mem.BufferPool of a reply's Data. It reuses the reply's buffer when gRPC has sent that.
type sentBuffer struct {
	mem.NopBufferPool
	buffer *[]byte
}

func (s sentBuffer) Put(*[]byte) { replyBuffers.Put(s.buffer) }

// marshal puts Data last, since fields may come in any order.
func (r *bufferedReply) marshal() (mem.BufferSlice, error) {
	data := r.Data
	r.Data = nil
	head, err := proto.Marshal(r.GetRowsReply)
	if err != nil {
		return nil, err
	}
	head = protowire.AppendVarint(protowire.AppendTag(head, dataField, protowire.BytesType), uint64(len(data)))
	return mem.BufferSlice{mem.SliceBuffer(head), mem.NewBuffer(&data, sentBuffer{buffer: r.buffer})}, nil
}

// unmarshalBuffered returns the data field, within *buffer, and decodes the others into m.
func unmarshalBuffered(message mem.BufferSlice, m proto.Message, buffer *[]byte) ([]byte, error) {
	fields := slices.Grow((*buffer)[:0], message.Len())[:message.Len()]
	message.CopyTo(fields)
	*buffer = fields
	var data, others []byte
	for len(fields) > 0 {
		number, kind, size := protowire.ConsumeField(fields)
		if size < 0 {
			return nil, protowire.ParseError(size)
		}
		if number == dataField && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(fields)
			data, _ = protowire.ConsumeBytes(fields[tag:])
		} else {
			others = append(others, fields[:size]...)
		}
		fields = fields[size:]
	}
	return slices.Clip(data), proto.Unmarshal(others, m)
}
