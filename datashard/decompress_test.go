package datashard

import (
	"strings"
	"testing"
)

// TestRandomizedBzip2 checks that a valid file of Hadoop's is not called damaged.
func TestRandomizedBzip2(t *testing.T) {
	data := []byte(twoRows)
	data[14] |= 0x80 // the flag behind the CRC of the first block
	if got := problem(t, write(t, "x.bz2", string(data)), "x.bz2"); !strings.Contains(got, "x.bz2: the bzip2 data has randomized blocks") {
		t.Error(got)
	}
}
