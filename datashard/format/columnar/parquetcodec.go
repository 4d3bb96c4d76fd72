package columnar

import (
	"bytes"
	"encoding/binary"
	"io"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"
)

// codecs has the supported compression codecs. Each decompresses src into dst, which has the expected size, and returns
// the number of bytes written.
var codecs = map[format.CompressionCodec]func(dst, src []byte) (int, error){
	format.Uncompressed: func(dst, src []byte) (int, error) { return copy(dst, src), nil },
	format.Snappy:       decompressSnappy,
	format.Gzip:         decompressGzip,
	format.Zstd:         decompressZstd,
	format.Brotli:       decompressBrotli,
	format.Lz4Raw:       decompressLZ4,
	format.Lz4:          decompressHadoopLZ4,
}

// decompress decompresses a page's data to exactly size bytes, reusing dst if it is large enough.
func decompress(codec format.CompressionCodec, dst, src []byte, size int) ([]byte, error) {
	// The decoder of dictionary indices copies its input unless it may read so many bytes beyond the end.
	const padding = 16
	if cap(dst) < size+padding {
		dst = make([]byte, size+padding)
	}
	dst = dst[:size]
	if size == 0 { // some writers store no compressed data for an empty page
		return dst, nil
	}
	n, err := codecs[codec](dst, src)
	if err == nil && n != size {
		err = corruptf("a page decompresses to %d bytes, expected %d", n, size)
	}
	return dst, err
}

func decompressSnappy(dst, src []byte) (int, error) {
	n, err := snappy.DecodedLen(src)
	if err != nil || n != len(dst) {
		return n, err
	}
	_, err = snappy.Decode(dst, src)
	return n, err
}

var gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}

func decompressGzip(dst, src []byte) (int, error) {
	z := gzipReaders.Get().(*gzip.Reader)
	defer gzipReaders.Put(z)
	if err := z.Reset(bytes.NewReader(src)); err != nil {
		return 0, err
	}
	return io.ReadFull(z, dst)
}

// zstdReader returns the shared zstd decoder, which never grows its output beyond the capacity of the given buffer.
var zstdReader = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderConcurrency(0))
})

func decompressZstd(dst, src []byte) (int, error) {
	z, err := zstdReader()
	if err != nil {
		return 0, err
	}
	out, err := z.DecodeAll(src, dst[:0:len(dst)])
	return len(out), err
}

// decompressBrotli decodes Brotli data, and stops when dst is full. The codec of parquet-go has no such limit, and can
// expand a kilobyte to gigabytes.
func decompressBrotli(dst, src []byte) (int, error) {
	return io.ReadFull(brotli.NewReader(bytes.NewReader(src)), dst)
}

// decompressLZ4 decodes one LZ4 block into dst. The codec of parquet-go grows its buffer without bound
// for a corrupt block.
func decompressLZ4(dst, src []byte) (int, error) { return lz4.UncompressBlock(src, dst) }

// decompressHadoopLZ4 decodes the deprecated LZ4 codec. Hadoop frames each block with its two
// lengths, big-endian; other writers omit the frames.
func decompressHadoopLZ4(dst, src []byte) (int, error) {
	done := 0
	for rest := src; len(rest) > 8; {
		plain, packed := int(binary.BigEndian.Uint32(rest)), int(binary.BigEndian.Uint32(rest[4:]))
		if plain > len(dst)-done || packed > len(rest)-8 {
			break
		}
		n, err := decompressLZ4(dst[done:done+plain], rest[8:8+packed])
		if err != nil || n != plain {
			break
		}
		done, rest = done+plain, rest[8+packed:]
		if len(rest) == 0 && done == len(dst) {
			return done, nil
		}
	}
	return decompressLZ4(dst, src)
}
