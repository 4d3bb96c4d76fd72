package scratch

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/process/panics"
	"parley/internal/storage/diskspace"
)

func TestMappedFileThatCannotFitFailsWithTheSizes(t *testing.T) {
	// The directory does not exist, so that nothing can fill the disk if the check is missing.
	_, _, err := Map(filepath.Join(t.TempDir(), "absent"), math.MaxInt/2)
	if !diskspace.IsFull(err) || !strings.Contains(err.Error(), "need over 4.61 EB") {
		t.Errorf("the error is %v", err)
	}
}

// breakMappings has later arrays fault in their second half, as they do when a copy-on-write disk has filled up.
func breakMappings(t *testing.T) {
	oldLimit := HeapLimit
	t.Cleanup(func() {
		HeapLimit = oldLimit
		mapArray = Map
	})
	HeapLimit = func() int64 { return 0 }
	mapArray = func(_ string, size int) ([]byte, func(), error) {
		memory, release, err := Map(t.TempDir(), size)
		if err == nil {
			err = syscall.Mprotect(memory[size/2:], syscall.PROT_READ)
		}
		return memory, release, err
	}
}

func TestArraysMoveToTheHeapAfterAFault(t *testing.T) {
	t.Cleanup(func() { awaitCollection(t) })
	breakMappings(t)
	const size = 1 << 20
	array, region := Make(size, func(array []byte) {
		for i := range array {
			array[i] += 3
		}
	})
	if region != nil || bytes.Count(array, []byte{3}) != size {
		t.Errorf("Make has %d right bytes, in %v", bytes.Count(array, []byte{3}), region)
	}
	want := bytes.Repeat([]byte("0123456"), size)[:size]
	got, region, err := Read(bytes.NewReader(want), size)
	if err != nil || region != nil || !bytes.Equal(got, want) {
		t.Errorf("Read returns %d bytes in %v, and %v", len(got), region, err)
	}
}

func TestFaultNamesTheDisk(t *testing.T) {
	dir, before := t.TempDir(), HeldBytes()
	memory, release, err := Map(dir, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if held := HeldBytes() - before; held != 1<<20 {
		t.Errorf("%d bytes are held", held)
	}
	_ = syscall.Mprotect(memory, syscall.PROT_READ)
	p := panics.Catch(func() { memory[1<<19]++ })
	if p == nil || p.Fault() == nil || !strings.Contains(p.Fault().Error(), "scratch files in "+dir+" is full") {
		t.Errorf("the panic is %v", p)
	}
}

func TestUnneededFilesAreFreedOnDemand(t *testing.T) {
	dir := t.TempDir()
	memory, release, err := Map(dir, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	isMapped := func() bool { return bytes.Contains(panics.Must(os.ReadFile("/proc/self/maps")), []byte(dir)) }
	expire(memory, release)
	FreeUnneeded()
	if !isMapped() {
		t.Error("the file was freed while it may still be read")
	}
	freeCollectedBefore(time.Now().Add(time.Second))
	if isMapped() || panics.Catch(func() { memory[0]++ }) == nil {
		t.Error("the file or its memory is still there")
	}
}
