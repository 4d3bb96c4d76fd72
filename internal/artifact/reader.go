package artifact

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// TensorFile is an open safetensors file, or a view of a sparse model as such a file. It is safe for concurrent use.
type TensorFile struct {
	path    string
	file    *os.File
	info    os.FileInfo // the file's state when it was opened
	entries []tensorEntry
	data    int64   // where the data starts
	sparse  *Mapped // set instead of file for a sparse model
}

// OpenTensors opens a safetensors file and checks its header against the size
// of the file. A file that is missing, cut, corrupt or of another format gives
// param.Corrupt; the error names the file. The data itself is not read:
// damage within it is what SHA-256 finds (Verify).
func OpenTensors(path string) (*TensorFile, error) {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, param.Errorf(param.Corrupt, "%s is missing", path)
	}
	if err != nil {
		return nil, err
	}
	f := &TensorFile{path: path, file: file}
	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = param.Errorf(param.Invalid, "not a regular file")
	}
	if err == nil {
		f.info = info
		f.entries, f.data, err = parseHeader(file, info.Size())
	}
	if err != nil {
		file.Close()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}

// Close closes the file.
func (f *TensorFile) Close() error {
	if f.sparse != nil {
		return f.sparse.Close()
	}
	return f.file.Close()
}

// CheckUnchanged returns a param.Corrupt error if the file of a dense model has been written to since it was opened. What
// was read before a call that succeeds is what was verified.
func (f *TensorFile) CheckUnchanged() error {
	info, err := f.file.Stat()
	if err == nil && (info.Size() != f.info.Size() || !info.ModTime().Equal(f.info.ModTime())) {
		return param.Errorf(param.Corrupt, "%s was changed while the model was in use: replace a model by renaming its directory", f.path)
	}
	return err
}

// Tensors returns the file's tensors in the order of their data.
func (f *TensorFile) Tensors() []Tensor {
	return buffer.Map(f.entries, func(e tensorEntry) Tensor { return e.Tensor })
}

// Float32 reads a whole tensor of type F32. A tensor that the file does not
// have, or has in another type, gives param.Corrupt.
func (f *TensorFile) Float32(name string) ([]float32, error) {
	e, err := f.find(name, Float32)
	if err != nil {
		return nil, err
	}
	values := make([]float32, e.Elements())
	return values, f.ReadFloat32(values, name, 0)
}

// ReadFloat32 fills dst with the elements of a tensor of type F32 from the
// given one on. Elements beyond the tensor's end give param.Invalid.
func (f *TensorFile) ReadFloat32(dst []float32, name string, from int64) error {
	return f.read(buffer.View[byte](dst), name, Float32, from)
}

// uint32s returns n elements of a tensor of type U32, from the given one on.
func (f *TensorFile) uint32s(name string, from int64, n int) ([]uint32, error) {
	values := make([]uint32, n)
	return values, f.read(buffer.View[byte](values), name, Uint32, from)
}

// CopyData writes the data of a tensor as the file has it: little-endian, row-major.
func (f *TensorFile) CopyData(w io.Writer, tensor Tensor) error {
	e, err := f.find(tensor.Name, tensor.DType)
	buffer := make([]byte, min(e.Bytes(), 16*pieceBytes))
	for at := int64(0); at < e.Bytes() && err == nil; at += int64(len(buffer)) {
		p := buffer[:min(int64(len(buffer)), e.Bytes()-at)]
		if err = f.readAt(p, e, at/e.DType.Size()); err == nil {
			_, err = w.Write(p)
		}
	}
	return err
}

// readAt fills p with the data of a tensor from an element on.
func (f *TensorFile) readAt(p []byte, e tensorEntry, from int64) error {
	if f.sparse != nil {
		return f.sparse.readTensor(p, e.Name, from)
	}
	_, err := f.file.ReadAt(p, f.data+e.begin+from*e.DType.Size())
	if err == io.EOF { // OpenTensors saw all of it
		err = param.Errorf(param.Corrupt, "the file was truncated while it was open")
	}
	if err != nil {
		return fmt.Errorf("%s: tensor %s: %w", f.path, e.Tensor, err)
	}
	return nil
}

func (f *TensorFile) find(name string, kind DType) (tensorEntry, error) {
	for _, e := range f.entries {
		if e.Name != name {
			continue
		}
		if e.DType != kind {
			return tensorEntry{}, param.Errorf(param.Corrupt, "%s: tensor %s: want type %s", f.path, e.Tensor, kind)
		}
		return e, nil
	}
	return tensorEntry{}, param.Errorf(param.Corrupt, "%s: there is no tensor %q", f.path, name)
}

// read fills dst with the elements of a tensor from the given one on. As Writer does, it relies on a little-endian
// processor, which has numbers in memory as they are in the file.
func (f *TensorFile) read(dst []byte, name string, kind DType, from int64) error {
	e, err := f.find(name, kind)
	if err != nil {
		return err
	}
	if n := int64(len(dst)) / kind.Size(); from < 0 || from > e.Elements() || n > e.Elements()-from {
		return param.Errorf(param.Invalid, "%s: tensor %s has no elements [%d, %d)", f.path, e.Tensor, from, from+n)
	}
	for piece := range slices.Chunk(dst, pieceBytes) {
		if err := f.readAt(piece, e, from); err != nil {
			return err
		}
		from += pieceBytes / kind.Size()
	}
	return nil
}
