package artifact

import (
	"io"
	"runtime"
	"slices"

	"parley/internal/storage/scratch"
)

// DiskCopies owns read-only memory that is mapped from temporary files, for the parts of a model that the heap has no
// room for. Unlike a mapping of the model's own files, it cannot be overwritten while it is in use. The memory is valid
// only while the DiskCopies is reachable.
type DiskCopies struct {
	Dir string
	// Random says that the copies are read in small pieces at random positions, so that reading ahead would be a waste.
	Random bool
}

// Add returns the bytes that write writes, which must be size bytes.
func (c *DiskCopies) Add(size int64, write func(io.Writer) error) ([]byte, error) {
	if size == 0 {
		return nil, nil
	}
	file, err := scratch.Create(c.Dir, size)
	if err != nil {
		return nil, err
	}
	defer file.Close() // the mapping keeps the contents
	if err := write(file); err != nil {
		return nil, err
	}
	if err := file.Flush(); err != nil {
		return nil, err
	}
	memory, err := mapMemory(file.File, size)
	if err != nil {
		return nil, err
	}
	runtime.AddCleanup(c, unmapMemory, memory)
	if c.Random {
		scratch.AdviseRandom(memory)
	}
	return memory, nil
}

// Keep returns a copy of data. If the disk fails, the copy is on the heap, which may still have room for it.
func (c *DiskCopies) Keep(data []byte) []byte {
	kept, err := c.Add(int64(len(data)), func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
	if err != nil {
		return slices.Clone(data)
	}
	return kept
}

// Data returns the bytes of a whole tensor, in copies or, if that is nil, on the heap. A tensor that is absent or has
// another type gives param.Corrupt.
func (f *TensorFile) Data(name string, kind DType, copies *DiskCopies) ([]byte, error) {
	e, err := f.find(name, kind)
	if err != nil {
		return nil, err
	}
	if copies != nil {
		return copies.Add(e.Bytes(), func(w io.Writer) error { return f.CopyData(w, e.Tensor) })
	}
	data := make([]byte, e.Bytes())
	return data, f.readAt(data, e, 0)
}
