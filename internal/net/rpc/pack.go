package rpc

import (
	"bytes"
	"encoding/json"
	"runtime"
	"sync"

	"github.com/klauspost/compress/zstd"

	"parley/internal/migrate"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// maxPacked bounds what a packed value unpacks to.
const maxPacked = 1 << 30

// packer and unpacker are shared, since creating one costs more than packing a small value. They hold channels, so
// tests must use them once before entering a synctest bubble.
var (
	packer   = sync.OnceValue(func() *zstd.Encoder { return newPacker(1) })
	unpacker = sync.OnceValue(func() *zstd.Decoder {
		return panics.Must(zstd.NewReader(nil, zstd.WithDecoderMaxMemory(maxPacked), zstd.WithDecoderConcurrency(1)))
	})
)

// newPacker returns an encoder for a number of cores. Each compresses pieces of four times the window, so that is small.
func newPacker(cores int) *zstd.Encoder {
	return panics.Must(zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(128<<10),
		zstd.WithEncoderConcurrency(cores), zstd.WithConcurrentBlocks(true), zstd.WithAllLitEntropyCompression(true)))
}

// largeBytes is the size from which data gets an encoder of its own, so that small values do not wait for it.
// That encoder uses up to maxPackerCores.
const largeBytes, maxPackerCores = 1 << 20, 16

// Compress returns a zstd frame of data.
func Compress(data []byte) []byte {
	if len(data) < largeBytes {
		return packer().EncodeAll(data, nil)
	}
	var out bytes.Buffer
	out.Grow(len(data) / 2)
	e := newPacker(min(maxPackerCores, runtime.GOMAXPROCS(0)))
	e.ResetContentSize(&out, int64(len(data))) // so that the reader allocates once
	panics.Must(e.Write(data))
	panics.Must(0, e.Close())
	return out.Bytes()
}

// Decompress is the inverse of Compress, and also reads front-coded text. The error is Invalid.
func Decompress(frame []byte) ([]byte, error) {
	if rest, isFrontCoded := bytes.CutPrefix(frame, []byte(migrate.FrontCodedMagic)); isFrontCoded {
		text, err := migrate.FrontCoded(rest, maxPacked)
		return text, unpackError(err)
	}
	data, err := unpacker().DecodeAll(frame, nil)
	return data, unpackError(err)
}

// Pack returns v as compressed JSON. Compression pays because manifests list every shard, and vocabularies every word.
func Pack(v any) []byte { return Compress(panics.Must(json.Marshal(v))) }

// Unpack is the inverse of Pack. The error is Invalid.
func Unpack(data []byte, v any) error {
	text, err := Decompress(data)
	if err != nil {
		return err
	}
	return unpackError(json.Unmarshal(text, v))
}

func unpackError(err error) error {
	if err != nil {
		return param.Errorf(param.Invalid, "decode compressed message field: %w", err)
	}
	return nil
}
