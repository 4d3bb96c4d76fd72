package panics

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// faultingMemory returns a page beyond the end of a file. An access raises SIGBUS, as it does on a full disk.
func faultingMemory(t *testing.T) []byte {
	f := Must(os.CreateTemp(t.TempDir(), ""))
	defer f.Close()
	memory := Must(syscall.Mmap(int(f.Fd()), 0, 4096, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED))
	t.Cleanup(func() { syscall.Munmap(memory) })
	return memory
}

func TestFaultsInWatchedMemoryAreErrors(t *testing.T) {
	cause, memory := errors.New("the disk is full"), faultingMemory(t)
	write := func() error {
		var group WaitGroup
		group.Go(func() { memory[7]++ })
		group.Wait()
		return nil
	}
	forget := Watch(memory, cause)
	if err := CatchFault(write); !errors.Is(err, cause) {
		t.Errorf("the error is %v", err)
	}
	forget()
	defer Watch(faultingMemory(t), cause)()
	if p := Catch(func() { _ = CatchFault(write) }); p == nil || p.Fault() != nil {
		t.Errorf("a fault in other memory gives %v", p)
	}
}
