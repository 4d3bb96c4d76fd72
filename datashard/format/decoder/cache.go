package decoder

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"os"
	"time"

	"parley/datashard/cachekey"
	"parley/datashard/rawfile"
	"parley/internal/plan"
)

// FileCache keeps decoded splits on disk: see shardcache.Cache.File.
type FileCache interface {
	File(key string, changed time.Time, need int64, write func(io.Writer) error) (f *os.File, size int64, err error)
}

const (
	// MaxOpenSplits bounds the splits of a dataset that keep a file open: one of the cache, or their own text.
	MaxOpenSplits = 512
	// cachedPerStored is about how many bytes of decoded and parsed rows a byte of Parquet gives.
	cachedPerStored = 8
	// indexSizeBytes is the length of the field at the end of a cached split, which holds the size of the index before
	// it.
	indexSizeBytes = 4
)

// errNotCached says that a split has to be decoded again, without the cache.
var errNotCached = errors.New("datashard: the split could not be cached")

// conversion is the decoding of a split of a columnar file.
type conversion struct {
	id       plan.SplitID
	size     int64 // of the file
	settings any   // what the result depends on, besides the split and the row filter
	index    any   // points to the metadata that write produces besides the data
	write    func(*bufio.Writer) error
}

// convertOnce returns the data of a conversion and sets its index, from the cache if possible.
func (d *Decoder) convertOnce(c conversion) (*rawfile.File, error) {
	p := &d.Files[c.id.File]
	if d.Cache == nil || !p.IsCacheable(len(d.Files)) || d.cacheFailed.Load() || d.cachedSplits.Add(1) > MaxOpenSplits {
		return d.Spooler.Collect(p.Path, c.size, c.write)
	}
	version, changed := p.Version()
	key, _ := cachekey.Of([]any{cachekey.Generation, p.Path, version, c.id.Part, c.id.Parts, c.id.ByRows, c.settings,
		d.Policy.Rules(), d.Policy.Where, d.Keys.Names, p.Values, d.Encoding}) // these types always marshal
	need := cachedPerStored * d.storedBytes()
	if d.InOrder { // no parsed rows are cached
		need /= 2
	}
	if d.Trainers != nil {
		need /= int64(max(1, d.Trainers()))
	}
	f, size, err := d.Cache.File(key, changed, need, func(w io.Writer) error { return d.writeCached(w, c) })
	if err != nil { // if the data is at fault, the retry without the cache reports it
		return nil, errNotCached
	}
	if f == nil {
		return d.Spooler.Collect(p.Path, c.size, c.write)
	}
	data := &rawfile.File{Path: p.Path, Size: size, At: f, Closer: f, Cached: true}
	if err := cutIndex(data, c.index); err != nil {
		return nil, errors.Join(errNotCached, f.Close())
	}
	return data, nil
}

// writeCached writes the data of a conversion, and then its index.
func (d *Decoder) writeCached(w io.Writer, c conversion) error {
	p := &d.Files[c.id.File]
	if err := d.Spooler.PassThrough(w, p.Path, c.size, c.write); err != nil {
		return err
	}
	index, err := json.Marshal(c.index)
	if err != nil || !p.IsUnchanged() {
		return errNotCached
	}
	_, err = w.Write(binary.LittleEndian.AppendUint32(index, uint32(len(index))))
	return err
}

// cutIndex decodes and removes the index of writeCached.
func cutIndex(f *rawfile.File, index any) error {
	var size uint32
	if err := binary.Read(io.NewSectionReader(f.At, f.Size-indexSizeBytes, indexSizeBytes), binary.LittleEndian,
		&size); err != nil {
		return err
	}
	f.Size -= indexSizeBytes + int64(size)
	return json.NewDecoder(io.NewSectionReader(f.At, f.Size, int64(size))).Decode(index)
}
