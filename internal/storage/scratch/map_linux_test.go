package scratch

import (
	"math"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/storage/diskspace"
)

func TestMappedFileThatCannotFitFailsWithTheSizes(t *testing.T) {
	// The directory does not exist, so that nothing can fill the disk if the check is missing.
	_, _, err := Map(filepath.Join(t.TempDir(), "absent"), math.MaxInt/2)
	if !diskspace.IsFull(err) || !strings.Contains(err.Error(), "need over 4.61 EB") {
		t.Errorf("the error is %v", err)
	}
}
