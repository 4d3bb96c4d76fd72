package rpc

import (
	"context"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"

	"parley/internal/process/panics"
)

// CompressReplies has gRPC compress the replies of the call that ctx belongs to. It is for data that passes through one
// link while the whole job waits, and shrinks to less than half: the rows of the sample, and the files and parts of models.
func CompressReplies(ctx context.Context) {
	// This fails, and the replies stay as they are, within one process and for a client that does not know zstd.
	_ = grpc.SetSendCompressor(ctx, compressorName)
}

const compressorName = "zstd"

// mostWindow bounds the memory that a peer can make a decoder take. It is the window that RFC 8878 asks decoders to support.
const mostWindow = 8 << 20

func init() { encoding.RegisterCompressor(new(compressor)) }

// compressor implements encoding.Compressor. It reuses its encoders and decoders, since creating one takes longer than a
// message.
type compressor struct{ encoders, decoders sync.Pool }

func (*compressor) Name() string { return compressorName }

func (c *compressor) Compress(w io.Writer) (io.WriteCloser, error) {
	e, ok := c.encoders.Get().(*zstd.Encoder)
	if !ok {
		// Unlike newPacker's, this encoder passes over data without repetitions, such as floats, at several GB/s.
		e = panics.Must(zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(128<<10),
			zstd.WithEncoderConcurrency(1), zstd.WithAllLitEntropyCompression(false)))
	}
	e.Reset(w)
	return &pooledEncoder{e, &c.encoders}, nil
}

func (c *compressor) Decompress(r io.Reader) (io.Reader, error) {
	d, ok := c.decoders.Get().(*zstd.Decoder)
	if !ok {
		d = panics.Must(zstd.NewReader(nil, zstd.WithDecoderMaxWindow(mostWindow), zstd.WithDecoderConcurrency(1)))
	}
	return &pooledDecoder{d, &c.decoders}, d.Reset(r)
}

// pooledEncoder returns its encoder to the pool when it is closed.
type pooledEncoder struct {
	*zstd.Encoder
	pool *sync.Pool
}

func (p *pooledEncoder) Close() error {
	defer p.pool.Put(p.Encoder)
	return p.Encoder.Close()
}

// pooledDecoder returns its decoder to the pool at the end of the message.
type pooledDecoder struct {
	decoder *zstd.Decoder // nil after the end
	pool    *sync.Pool
}

func (p *pooledDecoder) Read(dst []byte) (int, error) {
	if p.decoder == nil {
		return 0, io.EOF
	}
	n, err := p.decoder.Read(dst)
	if err == io.EOF {
		p.pool.Put(p.decoder)
		p.decoder = nil
	}
	return n, err
}
