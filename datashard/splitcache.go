package datashard

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"os"
	"time"

	"parley/internal/plan"
)

// fileCache is a BlockCache that also keeps decoded splits: see shardcache.Cache.File.
type fileCache interface {
	File(key string, changed time.Time, need int64, write func(io.Writer) error) (f *os.File, size int64, err error)
}

const (
	// maxOpenSplits bounds the splits of a dataset that keep a file open: one of the cache, or their own text.
	maxOpenSplits = 512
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
func (d *decoder) convertOnce(c conversion) (*textFile, error) {
	p := &d.files[c.id.File]
	if d.cache == nil || !p.isCacheable(len(d.files)) || d.cacheFailed.Load() || d.cachedSplits.Add(1) > maxOpenSplits {
		return d.spooler.spool(p.path, c.size, c.write)
	}
	version, changed := p.version()
	key, _ := keyOf([]any{generation, p.path, version, c.id.Part, c.id.Parts, c.id.ByRows, c.settings,
		d.policy.rules(), d.policy.Where, d.keys.names, p.values}) // these types always marshal
	need := cachedPerStored * d.storedBytes()
	if d.inOrder { // no parsed rows are cached
		need /= 2
	}
	if d.trainers != nil {
		need /= int64(max(1, d.trainers()))
	}
	f, size, err := d.cache.File(key, changed, need, func(w io.Writer) error { return d.writeCached(w, c) })
	if err != nil { // if the data is at fault, the retry without the cache reports it
		return nil, errNotCached
	}
	if f == nil {
		return d.spooler.spool(p.path, c.size, c.write)
	}
	data := &textFile{path: p.path, size: size, at: f, end: f, cached: true}
	if err := cutIndex(data, c.index); err != nil {
		return nil, errors.Join(errNotCached, f.Close())
	}
	return data, nil
}

// writeCached writes the data of a conversion, and then its index.
func (d *decoder) writeCached(w io.Writer, c conversion) error {
	p := &d.files[c.id.File]
	if err := d.spooler.passThrough(w, p.path, c.size, c.write); err != nil {
		return err
	}
	index, err := json.Marshal(c.index)
	if err != nil || !p.isUnchanged() {
		return errNotCached
	}
	_, err = w.Write(binary.LittleEndian.AppendUint32(index, uint32(len(index))))
	return err
}

// cutIndex decodes and removes the index of writeCached.
func cutIndex(f *textFile, index any) error {
	var size uint32
	if err := binary.Read(io.NewSectionReader(f.at, f.size-indexSizeBytes, indexSizeBytes), binary.LittleEndian, &size); err != nil {
		return err
	}
	f.size -= indexSizeBytes + int64(size)
	return json.NewDecoder(io.NewSectionReader(f.at, f.size, int64(size))).Decode(index)
}

// dropDamaged forgets a split whose file in the cache has become unreadable, so that it is decoded again.
func (st *SplitStore) dropDamaged(id plan.SplitID, s *decodedSplit) {
	st.decoder.avoidCache()
	_ = s.data.close() // other readers fail too, and come here
	st.mu.Lock()
	defer st.mu.Unlock()
	if state := st.splits[id]; state != nil && state.decoded.Load() == s {
		delete(st.splits, id)
	}
}
