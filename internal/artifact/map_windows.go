package artifact

import (
	"os"
	"syscall"
	"unsafe"
)

func mapMemory(f *os.File, size int64) ([]byte, error) {
	mapping, err := syscall.CreateFileMapping(syscall.Handle(f.Fd()), nil, syscall.PAGE_READONLY, 0, 0, nil)
	if err != nil {
		return nil, os.NewSyscallError("CreateFileMapping", err)
	}
	defer syscall.CloseHandle(mapping) // the view keeps the mapping alive
	view, err := syscall.MapViewOfFile(mapping, syscall.FILE_MAP_READ, 0, 0, uintptr(size))
	if err != nil {
		return nil, os.NewSyscallError("MapViewOfFile", err)
	}
	return unsafe.Slice((*byte)(unsafe.Add(nil, view)), size), nil
}

func unmapMemory(memory []byte) {
	_ = syscall.UnmapViewOfFile(uintptr(unsafe.Pointer(&memory[0]))) // it fails only for memory that is not mapped
}
